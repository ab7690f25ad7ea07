#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/recipes/broker_registry.hpp"

namespace zkr::recipes {

/// Identifies one run of a process. It is stored beside Kafka's fields in a broker's JSON, so that another process on
/// the same host can prove that the process is dead.
struct incarnation {
  std::string boot_id;        ///< The kernel's boot ID, which changes with every boot.
  std::string host;           ///< The host name. It can tell apart clones of a running machine.
  std::string pid_namespace;  ///< "pid:[4026531836]"
  std::int64_t pid = 0;
  std::int64_t start_time = 0;  ///< Clock ticks since the boot.
  std::chrono::milliseconds session_timeout{};

  friend bool operator==(const incarnation&, const incarnation&) = default;
};

/// Returns why Kafka would fail to parse this broker's JSON, or "" if it can parse it.
[[nodiscard]] std::string unreadable_to_kafka(const broker_info& broker);

/// Returns Kafka's JSON with the incarnation under the key "zkrecipes". Kafka ignores unknown keys.
[[nodiscard]] std::string to_json(const broker_info& broker, const incarnation& of);
/// Fills in the empty hosts and the missing timestamp of a broker's JSON document. Returns any other data unchanged.
[[nodiscard]] std::string with_defaults(std::string data, const std::string& host, std::int64_t timestamp);
/// Adds the incarnation to a broker's JSON document that lacks it. Returns any other data unchanged.
[[nodiscard]] std::string with_incarnation(std::string data, const incarnation& of);
/// Returns std::nullopt if the document has no incarnation.
[[nodiscard]] std::optional<incarnation> parse_incarnation(std::string_view json);

/// Describes this process. A field that cannot be determined is empty or 0, and proves nothing.
[[nodiscard]] incarnation this_incarnation(duration session_timeout);
/// Whether the other process is certainly dead: it ran on this boot of this host and in this PID namespace, and its PID
/// is now unused or belongs to a newer process. Returns false if anything is unknown.
///
/// The kernel may reuse the number of a PID namespace, but only after that namespace has ended. So a process that recorded
/// our namespace's number either ran in our namespace, or has died with its own.
[[nodiscard]] bool proven_dead(const incarnation& other, const incarnation& ours);

}  // namespace zkr::recipes

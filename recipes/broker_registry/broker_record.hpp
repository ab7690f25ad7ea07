#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/recipes/broker_registry.hpp"

namespace zkr::recipes {

/// One life of one process, as it stands beside Kafka's fields in a broker's JSON: what another process on the same host
/// needs to prove it dead.
struct incarnation {
  std::string boot_id;  ///< Of the kernel: another one after every boot.
  std::string host;     ///< So that copies of a running machine are told apart, where they have names of their own.
  std::string pid_namespace;  ///< "pid:[4026531836]"
  std::int64_t pid = 0;
  std::int64_t start_time = 0;  ///< Clock ticks since the boot.
  std::chrono::milliseconds session_timeout{};

  friend bool operator==(const incarnation&, const incarnation&) = default;
};

/// Why Kafka could not read this broker's JSON, and would fail at it; "": it can.
[[nodiscard]] std::string unreadable_to_kafka(const broker_info& broker);

/// Kafka's JSON, with the record under "zkrecipes"; Kafka passes over what it does not know.
[[nodiscard]] std::string to_json(const broker_info& broker, const incarnation& of);
/// Fills in the empty hosts and the missing timestamp of a broker's JSON document. Returns any other data unchanged.
[[nodiscard]] std::string with_defaults(std::string data, const std::string& host, std::int64_t timestamp);
/// Adds that record to a broker's JSON document that lacks it. Returns any other data unchanged.
[[nodiscard]] std::string with_incarnation(std::string data, const incarnation& of);
/// Unset where there is no such record.
[[nodiscard]] std::optional<incarnation> parse_incarnation(std::string_view json);

/// This process. What cannot be found out is empty or 0, and proves nothing.
[[nodiscard]] incarnation this_incarnation(duration session_timeout);
/// Whether the process is gone for certain: it ran on this boot of this host and in this pid namespace, and there is no
/// process of its number, or a younger one. False wherever anything is unknown.
///
/// Two living namespaces never have the same number: so a record with ours is of ours, or of one that is gone altogether.
[[nodiscard]] bool proven_dead(const incarnation& other, const incarnation& ours);

}  // namespace zkr::recipes

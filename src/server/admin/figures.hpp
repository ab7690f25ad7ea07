#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/admin/four_letter_words.hpp"
#include "server/state/timing.hpp"

namespace zkr::backend {

/// One monitoring value. The four-letter command mntr, the admin command monitor and the metrics all show the same set.
struct figure {
  enum class kind { gauge, counter };
  std::string_view name;  ///< Apache's name if Apache has this value. Otherwise it begins with zkrecipes_.
  kind type;
  std::string_view help;
  std::variant<std::int64_t, double, timing> value;
};

[[nodiscard]] std::vector<figure> figures_of(const processor& server, const server_facts& facts, instant at);

/// Returns the figures under Apache's names. A timing becomes avg_, min_, max_, cnt_ and sum_ values, with times in ms.
[[nodiscard]] nlohmann::ordered_json monitor(const processor& server, const server_facts& facts, instant at);

/// Returns the figures in Prometheus text format. Timings are summaries in ms, as in Apache. Request latency is also a
/// histogram, in seconds.
[[nodiscard]] std::string metrics(const processor& server, const server_facts& facts, instant at);

/// Counts znodes as Apache does, which counts the root twice (as "" and "/").
[[nodiscard]] std::size_t node_count(const processor& server) noexcept;

/// Returns the average in ms with four decimal places, as Apache shows it.
[[nodiscard]] double average_ms(const timing& of);
/// Truncates to milliseconds.
[[nodiscard]] std::int64_t whole_ms(duration of) noexcept;

}  // namespace zkr::backend

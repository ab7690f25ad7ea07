#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "core/log_line.hpp"
#include "zkrecipes/clock.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::backend {

/// One "key=value" pair. The value is escaped when it is written, so a client cannot inject another pair or line.
struct log_field {
  std::string_view key;
  std::string value;
};

using detail::hex;
using detail::log_value;

/// The server's log for operators, with lines of the form "event=NAME key=value ...". It is not thread-safe.
class event_log {
 public:
  using sink = std::function<void(log_level, const std::string&)>;
  using fields = std::initializer_list<log_field>;

  event_log() = default;
  event_log(sink to, log_level least) : to_(std::move(to)), least_(least) {}

  /// Whether this level is logged. If it is not, the caller can skip building the fields.
  [[nodiscard]] bool takes(log_level level) const noexcept { return to_ && level <= least_; }
  void write(log_level level, std::string_view event, fields with);
  /// Logs a warning that clients can trigger at any rate. At most one warning of each kind is written per second, and
  /// the next one reports how many were suppressed. The kind is the event together with the first field's value.
  void warn_rate_limited(std::string_view event, fields with);
  /// Logs the counts of suppressed warnings that have not been reported yet.
  void finish();

 private:
  struct kind {
    time_point next{};
    std::uint64_t left_out = 0;
  };
  sink to_;
  log_level least_ = log_level::info;
  std::map<std::string, kind> kinds_;  ///< Keyed by event and reason, of which there are few.
};

}  // namespace zkr::backend

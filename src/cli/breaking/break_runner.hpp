#pragma once

#include <stop_token>
#include <thread>
#include <vector>

#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"
#include "kit/lock_break.hpp"

// What `zkr break` and `zkr rm -r` share to run the procedure of kit/lock_break.hpp.
namespace zkr::cli {

/// A server lowers this requested session timeout to its own maximum, which reveals that maximum.
inline constexpr duration longest_session_request = std::chrono::hours(24);

/// Finds out the longest session timeout that any of the servers allows, with a session on each.
class session_limit {
 public:
  session_limit(const connection_settings& settings, const client& with);
  /// Returns the longest session timeout so far. The value grows as more servers respond.
  [[nodiscard]] duration known();

 private:
  std::vector<client> probes_;
  duration longest_;
};

/// Waits for a signal, but no longer than `limit`.
[[nodiscard]] bool is_interrupted(signal_source& signals, duration limit);

/// Returns a thread that requests `stop` when a signal arrives.
[[nodiscard]] std::jthread stop_on_signal(signal_source& signals, std::stop_source& stop);

/// Runs the breaks concurrently, and returns their results in order. Sets `longest_session` and `stop` in each request. A
/// signal triggers `stop`, and the remaining breaks then fail with `cancelled`.
[[nodiscard]] std::vector<result<detail::break_result>> run_breaks(const connection_settings& settings,
                                                                   const client& with,
                                                                   std::vector<detail::break_request> requests,
                                                                   signal_source& signals, std::stop_source stop = {});

}  // namespace zkr::cli

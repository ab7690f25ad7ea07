#pragma once

#include <optional>
#include <string>

#include "recipes/scheduled_job/job_history.hpp"

// Decides which of two wall clocks is wrong, the host's or the ZooKeeper leader's. PROTOCOL.md states the rules.
namespace zkr::recipes {

/// If a recorded run started more than this far in the future, either its writer's clock or the reader's clock is wrong.
inline constexpr std::chrono::minutes job_clock_tolerance{10};

enum class wrong_clock { none, host, server, either };

/// What the two clocks show at one moment.
struct job_clocks {
  job_time host = {};
  job_time server = {};                       ///< The earliest time that the server's clock may show.
  std::chrono::milliseconds round_trip = {};  ///< The server's clock may be this much later than `server`.
  wrong_clock jumped = wrong_clock::none;     ///< The clock that was set since the caller's previous reading.
};

struct clock_verdict {
  wrong_clock wrong = wrong_clock::none;
  std::string text = {};  ///< A warning for the operator. It is empty if the clocks agree.
};

/// The largest difference at which two clocks agree.
[[nodiscard]] std::chrono::milliseconds largest_skew_of(const scheduled_job_options& options);

/// Returns the wall clock that has not advanced by `elapsed` (monotonic time). Returns `none` unless exactly one has jumped.
[[nodiscard]] wrong_clock which_has_jumped(const job_clocks& before, const job_clocks& after, duration elapsed,
                                           std::chrono::milliseconds limit);

/// Returns a time that has certainly passed, or the epoch if the history has none.
[[nodiscard]] job_time confirmed_time(const job_history& history);

/// Decides which clock is wrong, if any. Keeps `history.server_ahead` set for as long as the server's clock is wrong.
[[nodiscard]] clock_verdict judge_clocks(const job_clocks& shown, job_history& history,
                                         std::chrono::milliseconds limit);

}  // namespace zkr::recipes

#pragma once

#include <optional>
#include <string>
#include <vector>

#include "recipes/scheduled_job/job_history.hpp"

// Decides which firing is due. It does no I/O and reads no clock. PROTOCOL.md states the rules.
namespace zkr::recipes {

/// How far a run may be dated ahead of a clock before one of the two clocks counts as wrong.
inline constexpr std::chrono::minutes job_clock_tolerance{10};

/// What the holder of the job's lock knows.
struct job_moment {
  job_time now = {};         ///< By the clock that the job follows.
  job_time server_now = {};  ///< By the server's clock.
  job_time called = {};      ///< When the caller began to wait for the lock, by the same clock as `now`.
  std::int64_t fencing_token = 0;
  bool stays = false;  ///< The caller waits for future firings, so a new job need not start with a past one.
};

struct job_plan {
  job_history history = {};                ///< The history to store. If a run starts, it is the first entry.
  std::int32_t attempt = 0;                ///< The number of the attempt that starts, or 0 if nothing is due.
  std::optional<job_time> retry_at = {};   ///< If a firing is waiting for its next attempt, when that is due.
  std::vector<std::string> warnings = {};  ///< What the operator should know.
};

[[nodiscard]] job_plan plan_job(job_history history, const scheduled_job_options& options, const job_moment& at);

/// Returns the instant up to which all firings are closed, or nothing if the history has no entry that counts.
[[nodiscard]] std::optional<job_time> closed_until(const job_history& history, const job_schedule& schedule);

}  // namespace zkr::recipes

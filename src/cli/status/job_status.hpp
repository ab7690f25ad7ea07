#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/status/lock_status.hpp"
#include "recipes/scheduled_job/job_actions.hpp"
#include "zkrecipes/client.hpp"

// The reader of scheduled jobs.
namespace zkr::cli {

/// The entries of a job's history, newest first.
using job_runs = std::vector<job_record>;

/// @param lock  the path of the job's lock.
/// @par Errors  data_inconsistency: the sibling znode that should hold the job's history has other data.
[[nodiscard]] result<job_runs> read_runs(const operations& on, const std::string& lock, const call_options& wait);

[[nodiscard]] inline std::int64_t epoch_ms(job_time time) { return time.time_since_epoch().count(); }

/// How late a run may start before the job counts as overdue.
inline constexpr duration default_job_grace = std::chrono::minutes(10);

/// The verdict on a job.
struct job_health {
  recipe_level state = recipe_level::ok;
  std::string text = {};
  std::string schedule = {};            ///< The schedule that was last used. Empty if only zkr 0.1 has run the job.
  std::optional<job_record> last = {};  ///< The history entry that `text` describes.
  std::optional<job_time> last_success = {};
  std::optional<job_time> due = {};  ///< When the next run has to start.
  std::optional<job_time> paused = {};
  bool is_dated_in_future = false;
  bool is_overdue = false;  ///< `due` and the grace period have passed.
};

struct job_status {
  /// The job's history, which may be empty. A run whose holder is gone has the outcome `interrupted` here, even if the
  /// stored entry says `running`. For a run in progress, `took` is its duration so far.
  job_runs runs = {};
  lock_status lock = {};
  job_health health = {.state = recipe_level::unknown, .text = "no run is recorded"};
};

/// Whether a run is recorded as running, although its host no longer has the job's lock.
[[nodiscard]] bool is_dead_run(const job_record& run, const lock_status& lock);
[[nodiscard]] job_health judge_job(const job_runs& runs, job_time now, duration grace);
/// Reads the history and the lock, and judges them by this host's clock.
[[nodiscard]] result<job_status> read_job(client& with, const std::string& path, duration grace = default_job_grace);
[[nodiscard]] recipe_findings findings_of_job(const std::string& path, const job_status& job);

/// Whether `path` is known to be the lock or the history of a job.
[[nodiscard]] bool belongs_to_job(const operations& on, std::string path, const call_options& wait);

}  // namespace zkr::cli

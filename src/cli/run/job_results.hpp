#pragma once

#include <optional>

#include "cli/run/holder.hpp"

// How `zkr lock` and `zkr cron` record and report the runs of a scheduled job. In each function, `settings.job` must be set.
namespace zkr::cli {

/// How the command of a run has ended.
struct run_end {
  int status = 0;
  bool cut_off = false;     ///< The tool has terminated background processes of the command.
  bool is_stopped = false;  ///< A signal is stopping the tool.
  bool counts = true;       ///< A failure uses up an attempt.
};

/// Records the result of the run, and prints anything unusual about it. @return the outcome, if it was recorded.
[[nodiscard]] std::optional<job_outcome> record_run(const holder_settings& settings, const run_end& end);
/// Records a run that ended without a result from its command. The run counts as failed, but uses up no attempt.
void abandon_run(job_run& run, int status, duration timeout);
/// Prints why the command was not run although no error occurred. Prints only if the job is paused or `verbose` is true.
void explain_no_run(client& with, const holder_settings& settings, bool verbose, const call_options& wait);
/// Whether this process still has to run the job for the scheduled time that it was started for, because the run that just
/// ended was for another time. After a failed run, or with --once-per, this is true only if `zkr job retry` requested that run.
/// Any other failed run would be due again, so this process would only repeat it.
[[nodiscard]] bool has_run_other_firing(const operations& on, const holder_settings& settings, job_outcome outcome,
                                        const call_options& wait);

}  // namespace zkr::cli

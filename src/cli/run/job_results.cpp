#include "cli/run/job_results.hpp"

#include <algorithm>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/status/job_status.hpp"

namespace zkr::cli {

std::optional<job_outcome> record_run(const holder_settings& settings, const run_end& end) {
  job_run& run = *settings.job;
  if (!end.counts) run.give_back_attempt();
  const auto recorded = run.finish(end.status, {.timeout = std::chrono::seconds(10)});
  if (!recorded.has_value()) {
    print_error(recorded.error());
    print_message("this run could not be recorded, so another host may repeat it");
    return std::nullopt;
  }
  if (*recorded == job_outcome::succeeded && end.cut_off) {
    print_message(
        "warning: this run is recorded as done because the command exited with status 0, but the terminated processes "
        "may not have finished their work; no host will repeat it");
  } else if (*recorded == job_outcome::failed && settings.repeats) {
    print_message("attempt {} at the firing of {} failed with status {}{}", run.attempt(),
                  recipes::job_time_text(run.scheduled()), end.status, end.counts ? "" : ", and does not count");
  } else if (*recorded == job_outcome::failed && end.is_stopped) {
    print_message("the run was stopped by a signal, and is recorded as failed with status {}", end.status);
  } else if (*recorded == job_outcome::timed_out) {
    print_message("the run exceeded its time limit of {}, and is recorded as failed",
                  format_duration(settings.run_limit.value_or(duration::zero())));
  }
  return *recorded;
}

void abandon_run(job_run& run, int status, duration timeout) {
  run.give_back_attempt();
  (void)run.finish(status, {.timeout = timeout});
}

void explain_no_run(client& with, const holder_settings& settings, bool verbose, const call_options& wait) {
  const auto runs = read_runs(with, settings.path, wait).value_or(job_runs());
  if (recipes::current_pause(runs) != nullptr) return print_message("the job is paused, so COMMAND does not run");
  if (!verbose) return;
  const auto job = read_job(with, settings.path);
  print_message("the job is not due{}", job ? ": " + printable(job->health.text) : "");
}

bool has_run_other_firing(const operations& on, const holder_settings& settings, job_outcome outcome,
                          const call_options& wait) {
  const job_run& run = *settings.job;
  if (!settings.is_other_firing || !settings.is_other_firing(run.scheduled())) return false;
  if (outcome == job_outcome::succeeded && !settings.has_period) return true;
  auto runs = read_runs(on, settings.path, wait).value_or(job_runs());
  const auto own = std::ranges::find(runs, run.fencing_token(), &job_record::fencing_token);
  return own != runs.end() && !own->given_back && recipes::pending_retry({own + 1, runs.end()});
}

}  // namespace zkr::cli

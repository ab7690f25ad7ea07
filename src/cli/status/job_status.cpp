#include "cli/status/job_status.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "recipes/scheduled_job/job_plan.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"

namespace zkr::cli {
namespace {

using recipes::job_time_text;

std::string describe_record(const job_record& one) {
  if (one.outcome == job_outcome::registered) return "no firing has run since the job was set up";
  if (one.outcome == job_outcome::missed) {
    if (one.first_missed == one.scheduled) return "the firing of " + job_time_text(one.scheduled) + " was missed";
    return fmt::format("the firings from {} to {} were missed", job_time_text(one.first_missed),
                       job_time_text(one.scheduled));
  }
  const auto result = one.outcome == job_outcome::succeeded   ? "succeeded"
                      : one.outcome == job_outcome::running   ? "is still going on"
                      : one.outcome == job_outcome::timed_out ? "exceeded its time limit"
                      : one.outcome == job_outcome::failed
                          ? fmt::format("failed with status {}", recipes::stored_status(one))
                          : "was interrupted";
  return fmt::format("the run that {} started at {} {}", one.id.empty() ? "a host" : one.id, job_time_text(one.started),
                     result);
}

/// Returns the start of a pause that has prevented the run scheduled for `firing`. Such a pause began shortly after `firing`, and
/// no host has recorded a failed attempt at that run.
std::optional<job_time> overtaking_pause(const job_runs& runs, job_time firing, duration grace) {
  std::optional<job_time> paused;
  for (const auto& one : runs) {
    if (recipes::is_unsuccessful_run(one) && one.scheduled == firing) return std::nullopt;
    if (one.action == job_action::pause && one.started >= firing &&
        one.started - firing <= std::chrono::ceil<std::chrono::milliseconds>(std::min(grace, default_job_grace))) {
      paused = one.started;
    }
  }
  return paused;
}

/// Returns when the next run has to start. A first attempt in progress counts as a success, but a retry does not.
std::optional<job_time> next_due(job_runs runs, const job_runs& registrations, const job_schedule& schedule,
                                 duration grace) {
  const bool is_retry = runs.size() > 1 && runs[1].scheduled == runs[0].scheduled;
  if (runs.front().outcome == job_outcome::running && !is_retry) runs.front().exit_status = 0;
  const auto period = schedule.approximate_period();
  if (!period) {
    // A history entry with the outcome `registered` also marks earlier scheduled times as done.
    runs.insert(runs.end(), registrations.begin(), registrations.end());
    const auto closed = recipes::closed_until({.records = runs}, schedule);
    const auto open = closed ? schedule.next_after(*closed) : std::nullopt;
    const auto paused = open ? overtaking_pause(runs, *open, grace) : std::nullopt;
    return paused ? schedule.next_after(*paused) : open;
  }
  const auto last = std::find_if(runs.begin(), runs.end(), recipes::closes_firing);
  const auto due = last == runs.end() ? runs.back().started : last->started + *period + *period / 8;
  // With --once-per, a run starts only when a host calls zkr. If the job was paused when the run became due, those calls did
  // nothing. The run is then due one period after the job was resumed, because the hosts call zkr again by then.
  std::optional<job_time> resumed;
  for (const auto& one : registrations) {
    if (one.action == job_action::resume) resumed = one.started;
    if (one.action == job_action::pause && one.started <= due && resumed > due - *period / 8)
      return *resumed + *period + *period / 8;
  }
  return due;
}

bool has_last_result_failed(const job_runs& runs) {
  const auto last = std::find_if(runs.begin(), runs.end(), [](const job_record& one) {
    return !one.misdated && one.outcome != job_outcome::registered && one.outcome != job_outcome::running;
  });
  return last != runs.end() && last->outcome != job_outcome::succeeded;
}

}  // namespace

result<job_runs> read_runs(const operations& on, const std::string& lock, const call_options& wait) {
  const auto path = recipes::job_history_path(lock);
  const auto node = operations(on).get(path, {}, wait);
  if (!node && node.error().code() == errc::no_node) return job_runs();
  if (!node) return node.error();
  auto history = recipes::parse_job_history(node->data, path);
  if (!history) return history.error();
  return std::move(history->records);
}

bool belongs_to_job(const operations& on, std::string path, const call_options& wait) {
  if (path.ends_with(recipes::job_history_suffix)) path.resize(path.size() - recipes::job_history_suffix.size());
  const auto runs = read_runs(on, path, wait);
  return runs && !runs->empty();
}

job_health judge_job(const job_runs& runs, job_time now, duration grace) {
  using level = recipe_level;
  job_health health;
  const auto say = [&health](level state, const std::string& text) {
    health.state = std::max(health.state, state);
    health.text += (health.text.empty() ? "" : "; ") + text;
  };
  const auto is_future = [now](const job_record& one) { return one.started > now + recipes::job_clock_tolerance; };
  job_runs valid;
  for (const auto& one : runs) {
    if (health.schedule.empty()) health.schedule = one.schedule;
    if (!one.misdated && !is_future(one)) valid.push_back(one);
  }
  if (!runs.empty() && is_future(runs.front())) {
    health.is_dated_in_future = true;
    say(level::warning, fmt::format("the last run, by {}, is dated {}, in the future; check the clocks",
                                    runs.front().id, job_time_text(runs.front().started)));
  }
  if (valid.empty()) {
    say(level::unknown, "no run is recorded");
    return health;
  }
  // A history entry with the outcome `registered` is not a run. Every such entry but the oldest only records a new schedule.
  const auto is_registration = [](const job_record& one) { return one.outcome == job_outcome::registered; };
  job_runs registrations;
  std::copy_if(valid.begin(), valid.end(), std::back_inserter(registrations), is_registration);
  const auto is_no_result = [&](const job_record& one) {
    const auto paused =
        one.outcome == job_outcome::missed ? overtaking_pause(runs, one.first_missed, grace) : std::nullopt;
    return is_registration(one) || (paused && one.scheduled <= *paused);
  };
  valid.erase(std::remove_if(valid.begin(), valid.end() - 1, is_no_result), valid.end() - 1);
  const auto& last = health.last.emplace(valid.front());
  const auto success = std::find_if(valid.begin(), valid.end(),
                                    [](const job_record& one) { return one.outcome == job_outcome::succeeded; });
  if (success != valid.end()) health.last_success = success->started;
  const bool failed = recipes::is_unsuccessful_run(last) && last.outcome != job_outcome::running;
  say(last.outcome == job_outcome::missed ? level::problem
      : failed                            ? level::warning
                                          : level::ok,
      describe_record(last));
  // If the previous scheduled run has failed for good, keep reporting that problem while the next run is being attempted.
  const auto closed = std::find_if(valid.begin(), valid.end(), [](const job_record& one) {
    return one.outcome == job_outcome::succeeded || one.outcome == job_outcome::missed;
  });
  if (closed != valid.begin() && closed != valid.end() && closed->outcome == job_outcome::missed) {
    const bool was_tried = closed + 1 != valid.end() && recipes::is_unsuccessful_run(closed[1]);
    const bool was_retried =
        std::any_of(valid.begin(), closed, [&](const job_record& one) { return one.scheduled <= closed->scheduled; });
    if (was_tried || was_retried) say(level::problem, describe_record(*closed));
  }
  // While a retry is running, keep warning about the failed attempt before it. Only a successful attempt ends the warning.
  if (last.outcome == job_outcome::running && valid.size() > 1 && valid[1].scheduled == last.scheduled &&
      recipes::is_unsuccessful_run(valid[1]) && !valid[1].given_back) {
    say(level::warning, describe_record(valid[1]));
  }

  const auto schedule = job_schedule::parse(health.schedule, "UTC");
  if (recipes::pending_retry(runs)) say(level::ok, "a retry has been requested");
  if (const auto* const pause = recipes::current_pause(runs)) {
    health.paused = pause->started;
    say(level::ok, fmt::format("paused by {} since {}", pause->id, job_time_text(pause->started)));
  }
  // A pause excuses only the runs that became due after it began. (next_due() also skips a run that was due just before it.)
  const auto excused_after = health.paused.value_or(job_time::max());
  if (!schedule) {
    say(level::unknown, health.schedule.empty() ? "the schedule is unknown until a newer zkr has run the job"
                                                : schedule.error().detail());
  } else if (const auto due = next_due(valid, registrations, *schedule, grace); due && *due <= excused_after) {
    health.due = due;
    const bool overdue = now - *due > std::chrono::ceil<std::chrono::milliseconds>(grace);
    health.is_overdue = overdue;
    const char* const when = overdue      ? "overdue since "
                             : *due < now ? "a successful run has been due since "
                                          : "the next run is due by ";
    say(overdue ? level::problem : level::ok, when + job_time_text(*due));
  }
  return health;
}

bool is_dead_run(const job_record& run, const lock_status& lock) {
  return run.outcome == job_outcome::running &&
         std::none_of(lock.contenders.begin(), lock.contenders.end(), [&run](const contender_status& one) {
           const auto token = one.node.stat.czxid;  // 0 if the server hides it
           return token == run.fencing_token || token == 0 || run.fencing_token == 0;
         });
}

result<job_status> read_job(client& with, const std::string& path, duration grace) {
  auto runs = read_runs(with, path, {});
  if (!runs) return std::move(runs).error();
  if (runs->empty()) return job_status();
  // Read the lock after the history. A host records its run after acquiring the lock, so in the opposite order a run
  // that has just started could seem to have no lock.
  auto lock = read_contenders(with, path);
  const bool is_hidden = !lock && lock.error().code() == errc::no_auth;
  if (!lock && !is_hidden && lock.error().code() != errc::no_node) return std::move(lock).error();
  job_status job{.runs = *std::move(runs), .lock = lock ? *std::move(lock) : lock_status()};
  if (is_hidden) job.lock.unreadable = {path};

  job_runs dead;
  std::copy_if(job.runs.begin(), job.runs.end(), std::back_inserter(dead),
               [&](const job_record& one) { return !is_hidden && is_dead_run(one, job.lock); });
  if (!dead.empty()) {  // Read the history again, because a run without a lock may just have finished normally.
    auto again = read_runs(with, path, {});
    if (!again) return std::move(again).error();
    job.runs = *std::move(again);
  }
  const job_time now{std::chrono::milliseconds(wall_clock_ms())};
  for (auto& one : job.runs) {
    if (std::find(dead.begin(), dead.end(), one) != dead.end()) one.outcome = job_outcome::interrupted;
    if (one.outcome == job_outcome::running) one.took = std::max(now - one.started, std::chrono::milliseconds(0));
  }
  job.health = judge_job(job.runs, now, grace);
  if (job.health.is_overdue && job.health.last->outcome != job_outcome::running && !job.lock.contenders.empty())
    job.health.text += fmt::format("; its lock is held by {}", detail::payload_of(job.lock.contenders.front().node));
  return job;
}

recipe_findings findings_of_job(const std::string& path, const job_status& job) {
  const auto& health = job.health;
  const auto word = shell_word(path);
  recipe_findings found;
  if (health.paused)
    found.push_back(
        {recipe_level::warning, "job_paused", path, health.text, "to end the pause, run zkr job resume " + word});
  if (const auto schedule = job_schedule::parse(health.schedule, "UTC"); !schedule) {
    found.push_back({recipe_level::unknown, "not_read", path,
                     "cannot tell whether the job is overdue: " +
                         (health.schedule.empty() ? "its history has no schedule" : schedule.error().detail())});
  }
  if (health.state < recipe_level::warning) return found;
  const auto outcome = health.last ? health.last->outcome : job_outcome::registered;
  const bool is_critical = health.state == recipe_level::problem;
  const bool hangs = health.is_overdue && outcome == job_outcome::running;
  const auto* const code = hangs                       ? "job_hanging"
                           : is_critical               ? "job_overdue"
                           : health.is_dated_in_future ? "job_misdated"
                                                       : "job_failed";
  auto& one = found.emplace_back(recipe_finding{health.state, code, path, health.text});
  if (hangs) {
    one.advice =
        fmt::format("see zkr who {}; if the run hangs, stop its process, and give the job a --time-limit", word);
  } else if (health.is_overdue && !job.lock.contenders.empty()) {
    one.advice = fmt::format("see zkr who {}, and stop the holder if it should not be there", word);
  } else {
    one.advice = fmt::format(
        "see zkr history {}, and the logs of the job's hosts; {}if the job is retired and stopped on all hosts, run "
        "zkr rm {}, which deletes the record of its finished firings",
        word,
        has_last_result_failed(job.runs) && !recipes::pending_retry(job.runs)
            ? "to repeat the firing, run zkr job retry " + word + "; "
            : "",
        shell_word(recipes::job_history_path(path)));
  }
  return found;
}

}  // namespace zkr::cli

// scheduled_job.

#include <algorithm>

#include "recipes/scheduled_job/job_history.hpp"
#include "sweep/rows/rows.hpp"

namespace zkr::sweep {
namespace of_jobs {
namespace {

constexpr std::chrono::seconds period{2};

scheduled_job& job_of(party& p) {
  return p.object<scheduled_job>(scheduled_job_options{
      .path = lock_path, .schedule = job_schedule::every(period).value(), .id = p.name, .retry_delay = 50ms});
}

int successes(party& p, const std::function<bool(const job_record&)>& is_meant) {
  const auto text = p.world.data("/lock-runs");
  if (text.empty()) return 0;
  const auto all = recipes::parse_job_history(text).value().records;
  return static_cast<int>(std::count_if(all.begin(), all.end(), [&](const job_record& one) {
    return one.outcome == job_outcome::succeeded && is_meant(one);
  }));
}

void hold_run(party& p, job_run& run) {
  p.hold(run, lock_path);
  if (!run.held()) return;
  if (successes(p, [&](const job_record& one) { return one.scheduled == run.scheduled(); }) > 0) {
    p.world.fail(check::guarantee, "a firing that has succeeded runs again");
  }
}

operation start_next() {
  return {.name = "scheduled_job.start_next",
          .start =
              [](party& p) {
                job_of(p).async_start_next(p.done<job_run>([&p](job_run& run) { hold_run(p, run); }), p.wait);
              },
          .waits = true};
}

operation start_due() {
  using maybe = std::optional<job_run>;
  return {.name = "scheduled_job.start_due",
          .prepare = [](party& p) { p.world.pass(period); },
          .start =
              [](party& p) {
                job_of(p).async_start_due(p.done<maybe>([&p](maybe& run) { run ? hold_run(p, *run) : p.decline(); }),
                                          p.wait);
              },
          .waits = true};
}

/// Parsing the history after every event would take most of the time.
int own_successes(party& p) {
  auto text = p.world.data("/lock-runs");
  if (text == p.target) return 0;
  p.target = std::move(text);
  return successes(p, [&p](const job_record& one) { return one.fencing_token == p.number; });
}

operation finish() {
  return {.name = "job_run.finish",
          .prepare =
              [](party& p) {
                p.run(start_next());
                aim_at(p, p);
              },
          .start = [](party& p) { p.get<job_run>().async_finish(0, p.done<job_outcome>(), p.wait); },
          .applied = own_successes,
          .errors = {errc::invalid_argument}};  // of a second call
}

operation history() {
  using list = std::vector<job_record>;
  return {.name = "scheduled_job.history",
          .prepare = [](party& p) { p.world.who("x").run(finish()); },
          .start =
              [](party& p) {
                job_of(p).async_history(
                    p.done<list>([&p](list& all) { p.expect(!all.empty(), "the run of x is listed"); }), p.wait);
              }};
}

int requests(party& p, job_action action) {
  const auto all = recipes::parse_job_history(p.world.data("/lock-runs")).value().records;
  return static_cast<int>(std::count_if(
      all.begin(), all.end(), [&](const job_record& one) { return one.action == action && one.id == p.name; }));
}

operation request(job_action action, void (scheduled_job::*call)(handler<void>, call_options), step prepare) {
  return {.name = "scheduled_job." + std::string(to_string(action)),
          .prepare =
              [action, prepare = std::move(prepare)](party& p) {
                prepare(p.world.who("x"));
                p.number = requests(p, action);
              },
          .start = [call](party& p) { (job_of(p).*call)(p.done(), p.wait); },
          .applied = [action](party& p) { return requests(p, action) - static_cast<int>(p.number); }};
}

/// Leaves a job that is not paused, and whose last run has failed.
void fail_a_run(party& x) {
  if (!x.world.data("/lock-runs").empty()) {
    x.run({.name = "resume", .start = [](party& p) { job_of(p).async_resume(p.done(), p.wait); }});
  }
  x.run(start_next());
  x.run({.name = "fail", .start = [](party& p) { p.get<job_run>().async_finish(1, p.done<job_outcome>(), p.wait); }});
}

operation pause() { return request(job_action::pause, &scheduled_job::async_pause, fail_a_run); }
operation retry() { return request(job_action::retry, &scheduled_job::async_retry, fail_a_run); }
operation resume() {
  return request(job_action::resume, &scheduled_job::async_resume, [](party& x) { x.run(pause()); });
}

/// A rival that writes the history without undoing the victim's preparation.
operation unprepared(operation rival) {
  rival.prepare = {};
  return rival;
}

}  // namespace
}  // namespace of_jobs

table job_rows() {
  using namespace of_jobs;
  const recipe on{.remains = {lock_path, "/lock-runs"}};
  return {
      {on, start_next(), {start_next()}},        {on, start_due(), {start_next()}},
      {on, accepting(finish()), {start_next()}}, {on, release("scheduled_job", start_next()), {start_next()}},
      {on, history(), {start_next()}},           {on, of_jobs::pause(), {unprepared(retry())}},
      {on, resume(), {unprepared(retry())}},     {on, retry(), {unprepared(of_jobs::pause())}},
  };
}

}  // namespace zkr::sweep

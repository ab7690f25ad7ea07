#include "recipes/scheduled_job/job_plan.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace zkr::recipes {
namespace {

constexpr std::chrono::milliseconds job_tick{1};
constexpr int most_firings_caught_up = 100;

/// The instant for which an entry stands. zkr 0.1 only estimated `scheduled`, so its runs count from their start. It also
/// drops `schedule` from the entries of later versions, whose `scheduled` is still a firing.
job_time instant_of(const job_record& record, const job_schedule& schedule) {
  const bool is_exact = !record.schedule.empty() || schedule.latest_at(record.scheduled) == record.scheduled;
  return is_exact ? record.scheduled : record.started;
}

class job_planner {
 public:
  job_planner(job_history history, const scheduled_job_options& options, const job_moment& at)
      : options_(options), schedule_(options.schedule), at_(at), plan_{.history = std::move(history)} {}

  job_plan plan() && {
    // We hold the lock, so no other run is going on.
    for (auto& one : records()) {
      if (one.outcome == job_outcome::running) one.outcome = job_outcome::interrupted;
    }
    if (check_dates()) {
      const auto period = schedule_.approximate_period();
      period ? plan_period(*period) : plan_firings();
    }
    return std::move(plan_);
  }

 private:
  std::vector<job_record>& records() { return plan_.history.records; }

  /// An entry from the future means that its writer's clock or ours is wrong, and the server's clock decides which.
  /// @return false if ours is.
  bool check_dates() {
    const auto is_future = [](const job_record& one, job_time now) {
      return !one.misdated && one.started > now + job_clock_tolerance;
    };
    for (auto& one : records()) {
      if (!is_future(one, at_.now) || !is_future(one, at_.server_now)) continue;
      one.misdated = true;
      if (!plan_.warnings.empty()) continue;
      plan_.warnings.push_back(fmt::format("the run by {} is dated {}, in the future, and is ignored; check its clock",
                                           one.id, job_time_text(one.started)));
    }
    const auto ahead =
        std::find_if(records().begin(), records().end(), [&](const auto& one) { return is_future(one, at_.now); });
    if (ahead == records().end()) return true;
    plan_.warnings.push_back(fmt::format(
        "this host's clock shows {}, but the job already ran at {}, so this host does not run it; correct the clock",
        job_time_text(at_.now), job_time_text(ahead->started)));
    return false;
  }

  // ---- Cron expressions and exact periods ----

  void plan_firings() {
    const auto latest = schedule_.latest_at(at_.now);
    if (!latest) return;
    auto closed = closed_until(plan_.history, schedule_);
    if (!closed && at_.stays && is_late(*latest)) return add(job_outcome::registered, job_status::registered, *latest);
    if (!closed) closed = *latest - job_tick;
    if (*latest <= *closed) return record_new_schedule(*closed);

    auto firing = *latest;
    for (int count = 1; options_.missed == missed_firings::run_all && count < most_firings_caught_up; ++count) {
      const auto earlier = schedule_.latest_at(firing - job_tick);
      if (!earlier || *earlier <= *closed) break;
      firing = *earlier;
    }
    const auto tried = attempts_of(firing);
    const bool too_late = options_.missed == missed_firings::skip && tried.empty() && is_late(firing);
    if (too_late || is_used_up(tried)) {
      give_up(*closed, firing);
      return plan_firings();
    }
    give_up(*closed, firing - job_tick);
    start(firing, tried);
  }

  [[nodiscard]] bool is_late(job_time firing) const {
    return at_.now - firing > std::chrono::ceil<std::chrono::milliseconds>(options_.start_within);
  }

  /// Records the firings in (closed, last] as missed, if there are any.
  void give_up(job_time closed, job_time last) {
    const auto first = schedule_.next_after(closed);
    if (!first || *first > last) return;
    add(job_outcome::missed, job_status::missed, schedule_.latest_at(last).value_or(*first));
    records().front().first_missed = *first;
  }

  // ---- job_schedule::once_per() ----

  void plan_period(std::chrono::milliseconds period) {
    std::vector<const job_record*> successes;
    for (const auto& one : records()) {
      if (one.outcome == job_outcome::succeeded && !one.misdated) successes.push_back(&one);
    }
    if (!successes.empty() && !is_period_over(successes, period)) {
      if (at_.called - instant_of(*successes.front(), schedule_) >= period / 2) plan_.history.polled = at_.called;
      return record_new_schedule(successes.front()->scheduled);
    }
    // A call that soon follows a failed run repeats its firing.
    const auto last = std::find_if(records().begin(), records().end(), [](const auto& one) { return !one.misdated; });
    const bool repeats = last != records().end() && is_unsuccessful_run(*last) && !last->schedule.empty() &&
                         at_.called - last->scheduled < period / 2;
    const auto firing = repeats ? last->scheduled : at_.called;
    const auto tried = repeats ? attempts_of(firing) : std::vector<const job_record*>();
    if (!is_used_up(tried)) start(firing, tried);
  }

  /// Periods are counted from the epoch. The exceptions keep the boundaries from mattering to a job that is started near them.
  [[nodiscard]] bool is_period_over(const std::vector<const job_record*>& successes,
                                    std::chrono::milliseconds period) const {
    const auto last = instant_of(*successes.front(), schedule_);
    const auto elapsed = at_.called - last;
    if (schedule_.latest_at(at_.called) == schedule_.latest_at(last)) {
      const bool is_polled = plan_.history.polled && at_.called - *plan_.history.polled < period / 2;
      return elapsed >= period - period / 8 && !is_polled;
    }
    // A run at the usual time covers the hosts that are late. Any other run may have been started by hand.
    const auto gap = successes.size() > 1 ? last - instant_of(*successes[1], schedule_) : period.zero();
    const bool is_usual = gap >= period - period / 8 && (gap + period / 8) % period <= period / 4;
    return is_usual || successes.front()->schedule.empty() ? elapsed > period / 2 : elapsed >= period / 8;
  }

  // ---- Both ----

  /// Monitoring takes the schedule from the newest entry, so a change is recorded even if nothing is due.
  void record_new_schedule(job_time closed) {
    if (records().empty() || records().front().schedule.empty() || records().front().schedule == schedule_.text())
      return;
    add(job_outcome::registered, job_status::registered, closed);
    // Hosts that disagree must not push the runs out of the history.
    if (records().size() > 2 && records()[1].outcome == job_outcome::registered) records().erase(records().begin() + 1);
  }

  /// The unsuccessful runs of a firing, the newest first.
  std::vector<const job_record*> attempts_of(job_time firing) {
    std::vector<const job_record*> tried;
    for (const auto& one : records()) {
      if (!one.misdated && is_unsuccessful_run(one) && one.scheduled == firing) tried.push_back(&one);
    }
    return tried;
  }

  [[nodiscard]] bool is_used_up(const std::vector<const job_record*>& tried) const {
    return options_.max_attempts > 0 && std::ssize(tried) >= options_.max_attempts;
  }

  void start(job_time firing, const std::vector<const job_record*>& tried) {
    if (!tried.empty() && options_.retry_delay > duration::zero()) {
      const auto delay = std::chrono::ceil<std::chrono::milliseconds>(options_.retry_delay);
      const auto due = tried.front()->started + tried.front()->took + delay;
      if (due > at_.now) {
        plan_.retry_at = due;
        return;
      }
    }
    plan_.attempt = static_cast<std::int32_t>(tried.size()) + 1;
    add(job_outcome::running, job_status::unfinished, firing);
    records().front().fencing_token = at_.fencing_token;
    plan_.history.polled.reset();
  }

  void add(job_outcome outcome, int status, job_time scheduled) {
    auto text = schedule_.text();
    if (!records().empty() && !records().front().schedule.empty() && records().front().schedule != text) {
      plan_.warnings.push_back(fmt::format("the schedule is '{}', but {} last used '{}'; use the same one on all hosts",
                                           text, records().front().id, records().front().schedule));
    }
    add_record(plan_.history, {.id = options_.id,
                               .outcome = outcome,
                               .scheduled = scheduled,
                               .started = at_.now,
                               .status = status,
                               .schedule = std::move(text)});
  }

  const scheduled_job_options& options_;
  const job_schedule& schedule_;
  const job_moment& at_;
  job_plan plan_;
};

}  // namespace

job_plan plan_job(job_history history, const scheduled_job_options& options, const job_moment& at) {
  return job_planner(std::move(history), options, at).plan();
}

std::optional<job_time> closed_until(const job_history& history, const job_schedule& schedule) {
  std::optional<job_time> closed;
  std::optional<job_time> tried;  // for a job whose first firing is still open
  for (const auto& one : history.records) {
    if (one.misdated || (closed && one.scheduled <= *closed && one.started <= *closed)) continue;
    const auto instant = instant_of(one, schedule);
    if (closes_firing(one)) closed = std::max(closed.value_or(instant), instant);
    if (!closes_firing(one) && !tried) tried = schedule.latest_at(instant).value_or(instant) - job_tick;
  }
  return closed ? closed : tried;
}

}  // namespace zkr::recipes

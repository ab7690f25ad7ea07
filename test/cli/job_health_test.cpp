#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/status/job_status.hpp"

namespace zkr::cli::job_health_test {
namespace {

using namespace std::chrono_literals;
using level = recipe_level;

constexpr job_time midnight{20'000 * 24h};

job_record entry(job_outcome outcome, std::optional<int> status, int day = 0, const char* schedule = "@every 24h") {
  const job_time firing = midnight + day * 24h;
  return {.outcome = outcome, .scheduled = firing, .started = firing + 1s, .exit_status = status, .schedule = schedule};
}

level judged(job_runs runs, std::chrono::milliseconds after, bool is_locked = false) {
  lock_status lock;
  lock.contenders.resize(is_locked ? 1 : 0);
  if (is_dead_run(runs.front(), lock)) runs.front().outcome = job_outcome::interrupted;
  return judge_job(runs, midnight + after, 10min).state;
}

TEST(judge_job, is_overdue_after_the_grace) {
  const job_runs done{entry(job_outcome::succeeded, 0)};
  EXPECT_EQ(judged(done, 24h + 9min), level::ok);
  EXPECT_EQ(judged(done, 24h + 11min), level::problem);
  EXPECT_EQ(judged({entry(job_outcome::registered, -3)}, 24h + 11min), level::problem);
  const job_runs loosely{entry(job_outcome::succeeded, 0, 0, "@once-per 24h")};
  EXPECT_EQ(judged(loosely, 26h), level::ok);
  EXPECT_EQ(judged(loosely, 28h), level::problem);
}

TEST(judge_job, a_run_may_take_until_the_next_firing_if_its_host_is_alive) {
  const job_runs running{entry(job_outcome::running, -1), entry(job_outcome::succeeded, 0, -1)};
  EXPECT_EQ(judged(running, 20h, true), level::ok);
  EXPECT_EQ(judged(running, 25h, true), level::problem);
  EXPECT_EQ(judged(running, 5min), level::warning);
  EXPECT_EQ(judged(running, 20h), level::problem);
}

TEST(judge_job, a_job_that_fails_at_every_firing_stays_critical_until_it_succeeds) {
  job_runs runs{entry(job_outcome::running, -1), entry(job_outcome::missed, -2, -1), entry(job_outcome::failed, 1, -1)};
  EXPECT_EQ(judged(runs, 5s, true), level::problem);
  runs.front() = entry(job_outcome::succeeded, 0);
  EXPECT_EQ(judged(runs, 5s), level::ok);
}

job_record request(job_action action, std::chrono::milliseconds after, int closed_day = -1) {
  auto one = entry(job_outcome::registered, std::nullopt, closed_day);
  one.action = action;
  one.started = midnight + after;
  return one;
}

TEST(judge_job, a_pause_excuses_a_firing_that_it_has_overtaken) {
  const auto yesterday = entry(job_outcome::succeeded, 0, -1);
  const auto pause = request(job_action::pause, 1s);
  EXPECT_EQ(judged({pause, yesterday}, 100h), level::ok);
  const job_runs resumed{request(job_action::resume, 2h), pause, yesterday};
  EXPECT_EQ(judged(resumed, 24h), level::ok);
  EXPECT_EQ(judged(resumed, 25h), level::problem);

  auto missed = entry(job_outcome::missed, std::nullopt);
  missed.first_missed = missed.scheduled;
  missed.started = midnight + 30h;
  const job_runs resumed_next_day{request(job_action::resume, 30h, 1), missed, pause, yesterday};
  EXPECT_EQ(judged(resumed_next_day, 48h), level::ok);
  EXPECT_EQ(judged(resumed_next_day, 49h), level::problem);
}

TEST(judge_job, a_pause_excuses_neither_an_overdue_nor_a_failed_firing) {
  const auto yesterday = entry(job_outcome::succeeded, 0, -1);
  EXPECT_EQ(judged({request(job_action::pause, 11min), yesterday}, 1h), level::problem);
  EXPECT_EQ(judged({request(job_action::pause, 5s), entry(job_outcome::failed, 1), yesterday}, 1h), level::problem);
}

TEST(judge_job, reports_failures_and_wrong_dates) {
  EXPECT_EQ(judged({entry(job_outcome::failed, 3)}, 5min), level::warning);
  EXPECT_EQ(judged({entry(job_outcome::missed, -2)}, 5min), level::problem);
  EXPECT_EQ(judged({entry(job_outcome::succeeded, 0, 365), entry(job_outcome::succeeded, 0)}, 5min), level::warning);
  EXPECT_EQ(judged({entry(job_outcome::succeeded, 0, 0, "")}, 5min), level::unknown);
}

}  // namespace
}  // namespace zkr::cli::job_health_test

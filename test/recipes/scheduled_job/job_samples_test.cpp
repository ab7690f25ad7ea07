#include <gtest/gtest.h>

#include <iostream>

#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/recipes/scheduled_job.md. check_samples.py compares them with the page.
namespace zkr::testing::job_samples {
namespace {

using namespace std::chrono_literals;

struct job_samples : ::testing::Test {
  int write_report(job_time firing) {
    reports.push_back(firing);
    return status;
  }

  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string()}).value();
  /// No further firing falls into a test.
  const job_schedule schedule = job_schedule::every(1'000'000h).value();
  std::vector<job_time> reports;
  int status = 0;
};

TEST_F(job_samples, a_program_that_cron_starts) {
  const auto program = [&] {
    // sample due
    auto nightly = zkr::job_schedule::cron("0 2 * * *", "UTC").value();  // the times and the zone of the crontab line
    zkr::scheduled_job job(client, {.path = "/jobs/report", .schedule = nightly});

    auto run = job.start_due().value();  // throws if the firing is not done and cannot run
    if (!run) return 0;                  // done or paused
    auto outcome = run->finish(write_report(run->scheduled())).value();
    return outcome == zkr::job_outcome::succeeded ? 0 : 1;
    // end
  };
  EXPECT_EQ(program(), 0);
  EXPECT_EQ(program(), 0);
  ASSERT_FALSE(reports.empty());
  EXPECT_EQ(std::count(reports.begin(), reports.end(), reports.front()), 1);
}

TEST_F(job_samples, a_failed_firing_is_paused_resumed_and_retried) {
  // sample missed
  zkr::scheduled_job job(client, {.path = "/jobs/report",
                                  .schedule = schedule,
                                  .missed = zkr::missed_firings::run_all,
                                  .max_attempts = 5,
                                  .retry_delay = 1min});
  // end
  EXPECT_EQ(job.start_due().value().value_or(job_run()).finish(1).value(), job_outcome::failed);
  EXPECT_EQ(job.start_due().error().code(), errc::invalid_state);
  // sample steer
  job.pause().value();   // zkr job pause /jobs/report
  job.resume().value();  // zkr job resume /jobs/report
  job.retry().value();   // zkr job retry /jobs/report
  // end
  EXPECT_EQ(job.start_due().value().value_or(job_run()).attempt(), 2);
}

}  // namespace
}  // namespace zkr::testing::job_samples

// cron_job: cron starts it on several hosts, and one of them does the work of each firing. It connects to ZKR_SERVERS. See
// docs/getting_started/job.md.
#include <iostream>
#include <zkrecipes/recipes/scheduled_job.hpp>
#include <zkrecipes/service.hpp>

int main() {
  return zkr::run_job([](const std::stop_token& stop) {
    auto client = zkr::client::connect(zkr::client_options::from_env().value(), {.stop = stop}).value();
    const auto work = [](zkr::job_run& run) {
      for (int step = 1; step <= 3; ++step) {
        if (!run.go_on()) return zkr::work_outcome::stopped;
        std::cout << "attempt " << run.attempt() << ", step " << step << std::endl;  // your work
      }
      return zkr::work_outcome::done;
    };
    // sample
    const auto nightly = zkr::job_schedule::cron("0 2 * * *", "UTC").value();  // cron's times and zone
    return zkr::scheduled_job(client, {.path = "/jobs/backup", .schedule = nightly}).run_due(work, {.stop = stop});
    // end
  });
}

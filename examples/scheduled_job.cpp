// scheduled_job HOSTS: runs a job once per second on one of the hosts that run this program, until SIGTERM.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/scheduled_job.hpp>
#include <zkrecipes/service.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: scheduled_job HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  return zkr::run_service([&](const std::stop_token& stop) {
    auto client = zkr::client::connect({.hosts = argv[1]}, {.stop = stop}).value();
    // sample
    auto schedule = zkr::job_schedule::every(1s).value();  // or cron("30 2 * * *", "Europe/Berlin")
    zkr::scheduled_job job(client, {.path = "/example-job", .schedule = schedule, .id = "host1"});
    const auto work = [](zkr::job_run& run) {
      std::cout << "working, attempt " << run.attempt() << std::endl;
      return zkr::work_outcome::done;  // an exception fails the attempt
    };
    return job.run(work, {.stop = stop});
    // end
  });
}

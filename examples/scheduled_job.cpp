// scheduled_job HOSTS: runs a job once per second on one of the hosts that run this program, and exits after two runs.
#include <chrono>
#include <iostream>
#include <stop_token>
#include <zkrecipes/recipes/scheduled_job.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: scheduled_job HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  std::stop_source shutdown;
  int runs = 0;
  // sample
  auto schedule = zkr::job_schedule::every(1s).value();  // or cron("30 2 * * *", "Europe/Berlin")
  zkr::scheduled_job job(client, {.path = "/example-job", .schedule = schedule, .id = "host1"});
  const auto work = [&](zkr::job_run& run) {  // throws if it fails
    std::cout << "working, attempt " << run.attempt() << '\n';
    if (++runs == 2) shutdown.request_stop();
    return zkr::work_outcome::done;
  };
  const auto ended = job.run(work, {.stop = shutdown.get_token()});
  if (ended.error().code() != zkr::errc::cancelled) ended.value();
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

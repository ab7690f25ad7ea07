// semaphore HOSTS: at most two of the processes that run this program work at the same time.
#include <iostream>
#include <zkrecipes/recipes/semaphore.hpp>
#include <zkrecipes/service.hpp>

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: semaphore HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  return zkr::run_job([&](const std::stop_token& stop) -> zkr::result<void> {  // SIGTERM fires `stop`
    auto client = zkr::client::connect({.hosts = argv[1]}, {.stop = stop}).value();
    // sample
    zkr::semaphore licences(client, {.path = "/example-licences", .permits = 2});
    zkr::permit licence = licences.acquire({.stop = stop}).value();  // waits until a permit is free
    for (int step = 1; step <= 3; ++step) {
      if (stop.stop_requested()) return zkr::error(zkr::errc::cancelled);
      if (!licence.go_on()) return zkr::error(zkr::errc::ownership_lost);
      std::cout << "step " << step << '\n';
    }
    return licence.release();  // fails if the permit was lost
    // end
  });
}

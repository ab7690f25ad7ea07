// mutex HOSTS: acquires a lock, so that only one process at a time does the work.
// sample
#include <iostream>
#include <zkrecipes/recipes/mutex.hpp>
#include <zkrecipes/service.hpp>

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: mutex HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  return zkr::run_job([&](const std::stop_token& stop) {  // SIGTERM fires `stop`
    auto client = zkr::client::connect({.hosts = argv[1]}, {.stop = stop}).value();
    const auto work = [](zkr::held_lock& lock) {
      std::cout << "locked, fencing token " << lock.fencing_token() << '\n';
      for (int step = 1; step <= 3; ++step) {
        // go_on() turns false after a signal, and before another process can get the lock.
        if (!lock.go_on()) return zkr::work_outcome::stopped;
        std::cout << "step " << step << '\n';
      }
      return zkr::work_outcome::done;
    };
    return zkr::mutex(client, {.path = "/example-lock"}).run(work, {.stop = stop});
  });
}
// end

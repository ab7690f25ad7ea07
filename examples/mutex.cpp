// mutex HOSTS: acquires a lock, so that only one process at a time does the work.
// sample
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/mutex.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: mutex HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::mutex mutex(client, {.path = "/example-lock"});
  zkr::held_lock lock = mutex.acquire({.timeout = 1min}).value();  // blocks until the lock is free
  std::cout << "locked, fencing token " << lock.fencing_token() << '\n';

  // Check go_on() between steps. It only reads a clock, and it turns false before another process can get the lock.
  for (int step = 1; step <= 3 && lock.go_on(); ++step) std::cout << "step " << step << '\n';
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
// end

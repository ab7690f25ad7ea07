// semaphore HOSTS: at most two of the processes that run this program work at the same time.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/semaphore.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: semaphore HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // sample
  zkr::semaphore licences(client, {.path = "/example-licences", .permits = 2});
  zkr::permit licence = licences.acquire({.timeout = 1min}).value();  // waits until a permit is free
  for (int step = 1; step <= 3 && licence.go_on(); ++step) std::cout << "step " << step << '\n';
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

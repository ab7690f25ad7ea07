// multi_lock HOSTS: locks both accounts, or neither.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/multi_lock.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: multi_lock HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // sample
  zkr::multi_lock accounts(client);
  accounts.add(zkr::mutex_options{.path = "/example-accounts/7"});
  accounts.add(zkr::mutex_options{.path = "/example-accounts/1"});
  zkr::held_locks locks = accounts.acquire({.timeout = 1min}).value();
  if (locks.held()) std::cout << "both are locked\n";
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

// double_barrier HOSTS COUNT ID: starts and finishes together with COUNT - 1 other processes that have other IDs.
#include <chrono>
#include <iostream>
#include <string>
#include <zkrecipes/recipes/double_barrier.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 4) {
    std::cerr << "usage: double_barrier HOST:PORT[,HOST:PORT...] COUNT ID\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  const int count = std::stoi(argv[2]);
  const std::string id = argv[3];
  // sample
  zkr::double_barrier round(client, {.path = "/example-round", .member_count = count, .id = id});

  zkr::barrier_member inside = round.enter({.timeout = 1min}).value();  // waits until all members have entered
  std::cout << "all are in" << std::endl;
  inside.leave({.timeout = 1min}).value();  // waits until all members have left
  std::cout << "all have left" << std::endl;
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

// The other clients of the ensemble in bench/host-failure. They have the default options, and reconnect after failures.
//
//   bench_bystanders HOSTS ZNODES CLIENTS WRITES_PER_SECOND
//
// It creates the znodes, prints "ready", and then writes to them until it is killed.

#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "zkrecipes/client.hpp"

int main(int argc, char** argv) try {
  if (argc != 5) {
    std::cerr << "usage: bench_bystanders HOSTS ZNODES CLIENTS WRITES_PER_SECOND\n";
    return 2;
  }
  const std::size_t znodes = std::stoul(argv[2]);
  const std::string data(100, 'x');
  const auto path = [](std::size_t number) { return "/data/" + std::to_string(number); };
  std::vector<zkr::client> clients(std::stoul(argv[3]));
  for (auto& one : clients) one = zkr::client::connect({.hosts = argv[1]}).value();

  (void)clients.at(0).create("/data", "").value();
  for (std::size_t first = 0; first < znodes;) {
    constexpr std::size_t batch = 50;
    zkr::transaction creates;
    for (auto i = first; i < first + batch; ++i) creates.create(path(i), data);
    const auto done = clients[0].commit(creates);
    if (done || done.error().code() == zkr::errc::node_exists) first += batch;
  }
  std::cout << "ready\n" << std::flush;

  const auto interval = std::chrono::microseconds(1'000'000 / std::stoi(argv[4]));
  auto next = std::chrono::steady_clock::now();
  for (std::size_t i = 0;; ++i) {
    std::this_thread::sleep_until(next += interval);
    clients[i % clients.size()].async_set(path(i % znodes), data, -1, {});
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

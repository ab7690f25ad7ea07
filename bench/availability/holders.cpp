// The lock holders of bench/server-restart. Each has its own lock, and its own client with the default options.
//
//   bench_holders HOSTS PATH COUNT
//
// It prints a line of JSON when all hold their locks, and another for each line on standard input. A holder counts as
// `recovered` if it has reconnected, and has renewed its lease since the first line of input.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "zkrecipes/recipes/mutex.hpp"

namespace {

struct holder {
  holder(const std::string& hosts, const std::string& path)
      : client(zkr::client::connect({.hosts = hosts}).value()),
        mutex(client, {.path = path}),
        lock(mutex.acquire({.timeout = std::chrono::minutes(1)}).value()) {}

  [[nodiscard]] bool held() const { return lock.held(); }
  [[nodiscard]] bool warned() const { return at_risk.stop_requested(); }
  [[nodiscard]] bool recovered() const {
    return held() && client.session().connection > first_connection && old_lease &&
           lock.valid_until() > *old_lease + std::chrono::seconds(1);
  }

  zkr::client client;
  zkr::mutex mutex;
  zkr::held_lock lock;
  std::stop_token at_risk = lock.at_risk();
  std::uint64_t first_connection = client.session().connection;
  std::optional<zkr::time_point> old_lease;
};

void report(const std::vector<holder>& holders) {
  const auto count = [&](auto property) { return std::ranges::count_if(holders, property); };
  fmt::print("{{\"held\": {}, \"warned\": {}, \"recovered\": {}}}\n", count(&holder::held), count(&holder::warned),
             count(&holder::recovered));
  std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 4) {
    std::cerr << "usage: bench_holders HOSTS PATH COUNT\n";
    return 2;
  }
  const std::size_t count = std::stoul(argv[3]);
  std::vector<holder> holders;
  holders.reserve(count);
  for (std::size_t i = 0; i < count; ++i) holders.emplace_back(argv[1], fmt::format("{}-{}", argv[2], i));
  report(holders);
  for (std::string line; std::getline(std::cin, line);) {
    for (auto& one : holders) one.old_lease = one.old_lease.value_or(one.lock.valid_until());
    report(holders);
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

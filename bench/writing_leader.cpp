// bench_writing_leader HOSTS ZNODES [ELECTION]: the client of bench/slow-disk. It connects, wins the election if there is one, and
// prints a line. After a line on its input, it writes 1 kB to each of /state/n0, /state/n1 and so on, and prints the seconds
// that this has taken. It fails if a write does, or if its leadership was at risk.
#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <iostream>
#include <latch>
#include <string>
#include <zkrecipes/client.hpp>
#include <zkrecipes/recipes/leader_election.hpp>

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  const int znodes = std::stoi(argv[2]);
  std::latch pending(znodes);
  std::atomic<bool> has_failed = false;
  auto client = zkr::client::connect({.hosts = argv[1], .operation_timeout = std::chrono::minutes(5)}).value();
  const bool leads = argc > 3;
  const auto term = leads ? zkr::leader_election(client, {.path = argv[3]}).campaign().value() : zkr::leadership();
  std::cout << "ready" << std::endl;
  std::cin.get();

  const auto began = std::chrono::steady_clock::now();
  for (int i = 0; i < znodes; ++i) {
    client.async_set(fmt::format("/state/n{}", i), std::string(1000, 'x'), zkr::any_version, [&](const auto& written) {
      if (!written) has_failed = true;
      pending.count_down();
    });
  }
  pending.wait();
  fmt::print("{}\n", std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count());
  return has_failed || (leads && term.at_risk().stop_requested()) ? 1 : 0;
}

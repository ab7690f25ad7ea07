// A candidate in a leader_election, for bench/failover. elections.py describes its commands and events.
//
//   bench_candidate HOSTS PATH ID SESSION_TIMEOUT_MS
//
// The other client options, such as ZKR_CLOSE_ON_CRASH and those for TLS, come from the environment.

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <latch>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/leader_election.hpp"

namespace {

void report(std::string_view event, std::string_view fields = {}) {
  const std::chrono::nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
  fmt::print("{{\"event\":\"{}\",\"at_ns\":{}{}}}\n", event, now.count(), fields);
  std::fflush(stdout);
}

/// Leads whenever it is elected, until the leadership is at risk or `stop` fires.
void campaign(zkr::leader_election& election, const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    auto elected = election.campaign({.stop = stop});
    if (!elected.has_value()) return;
    report("granted");
    std::stop_source resign;
    std::latch resigning(1);
    const std::stop_callback wake(resign.get_token(), [&] { resigning.count_down(); });
    const std::stop_callback on_risk(elected->at_risk(), [&] { resign.request_stop(); });
    const std::stop_callback on_stop(stop, [&] { resign.request_stop(); });
    resigning.wait();
    report("ended");
  }
}

void report_participants(zkr::leader_election& election) {
  std::string ids;
  const auto queue = election.participants();
  if (queue.has_value()) {
    for (const auto& one : *queue) ids += fmt::format("{}\"{}\"", ids.empty() ? "" : ",", one.id);
  }
  report("participants", fmt::format(",\"ids\":[{}]", ids));
}

/// Runs the commands on standard input. Its end has the effect of SIGTERM.
void read_commands(zkr::leader_election& election) {
  for (std::string command; std::cin >> command;) {
    if (command == "participants") report_participants(election);
    if (std::string successor; command == "handoff" && std::cin >> successor) {
      const auto done = election.hand_off(successor, {.timeout = std::chrono::seconds(10)});
      if (!done.has_value()) std::cerr << "the handoff failed: " << done.error().message() << '\n';
    }
  }
  ::kill(::getpid(), SIGTERM);
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (arguments.size() != 4) {
    std::cerr << "usage: bench_candidate HOSTS PATH ID SESSION_TIMEOUT_MS\n";
    return 2;
  }
  sigset_t termination;
  sigemptyset(&termination);
  sigaddset(&termination, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &termination, nullptr);

  setenv("ZKR_SERVERS", arguments[0].c_str(), 1);
  auto options = zkr::client_options::from_env().value();
  options.default_acl = zkr::open_acl();
  options.session_timeout = std::chrono::milliseconds(std::stoi(arguments[3]));
  auto client = zkr::client::connect(options).value();
  zkr::leader_election election(client, {.path = arguments[1], .id = arguments[2]});

  std::jthread leader([&](const std::stop_token& stop) { campaign(election, stop); });
  std::thread([&] { read_commands(election); }).detach();
  int received = 0;
  sigwait(&termination, &received);
  leader.request_stop();
  leader.join();
  client.close();
  std::_Exit(0);  // The other thread is still reading standard input.
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

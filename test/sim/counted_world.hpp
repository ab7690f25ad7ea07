#pragma once

#include <chrono>
#include <deque>
#include <vector>

#include "sim/wait_for.hpp"
#include "testing/sim_process.hpp"

namespace zkr::testing {

/// A simulation with a round trip of about 10 ms, which counts the requests of its clients.
struct counted_world : simulation {
  static constexpr duration round_trip = std::chrono::milliseconds(10);

  explicit counted_world(std::size_t bytes_per_second = 0,
                         server_compatibility servers = server_compatibility::apache_3_9)
      : simulation({.tick_time = std::chrono::seconds(2),
                    .least_latency = round_trip * 19 / 40,
                    .most_latency = round_trip / 2,
                    .compatibility = servers,
                    .bytes_per_second = bytes_per_second}) {}

  /// Returns a client whose process is the last one of `processes`.
  client& connect(client_options options = {}) {
    auto& made = clients.emplace_back(processes.emplace_back(&add_process())->connect(std::move(options)).value());
    EXPECT_TRUE(run_until([&] { return made.session().state == session_state::connected; }));
    return made;
  }

  /// The simulation counts down to a request that it is to throttle. A countdown that never ends serves as the counter.
  void start_counting() {
    for (auto* const one : processes) throttle_requests(*one, 1, countdown);
    began = now();
  }
  [[nodiscard]] std::size_t requests() const {
    std::size_t all = 0;
    for (auto* const one : processes) all += countdown - static_cast<sim_process&>(*one).host().throttle_after;
    return all;
  }
  [[nodiscard]] std::int64_t round_trips() const { return (now() - began) / round_trip; }

  static constexpr std::size_t countdown = 1'000'000'000;
  std::vector<process*> processes;
  std::deque<client> clients;
  time_point began;
};

}  // namespace zkr::testing

#pragma once

#include <chrono>
#include <deque>
#include <memory>

#include "sim/wait_for.hpp"
#include "zkrecipes/observer.hpp"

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
    options.observer = counted;
    auto& made = clients.emplace_back(processes.emplace_back(&add_process())->connect(std::move(options)).value());
    EXPECT_TRUE(run_until([&] { return made.session().state == session_state::connected; }));
    return made;
  }

  void start_counting() {
    counted->requests = 0;
    began = now();
  }
  [[nodiscard]] std::size_t requests() const { return counted->requests; }
  [[nodiscard]] std::int64_t round_trips() const { return (now() - began) / round_trip; }

  struct request_count final : observer {
    void on_operation(std::string_view, duration, const error*) override { ++requests; }
    std::size_t requests = 0;
  };
  const std::shared_ptr<request_count> counted = std::make_shared<request_count>();
  std::vector<process*> processes;
  std::deque<client> clients;
  time_point began;
};

}  // namespace zkr::testing

#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "sim/wait_for.hpp"
#include "testing/sim_process.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// Many clients of one work queue, on virtual time.
namespace zkr::testing::of_crowded_queues {

using namespace std::chrono_literals;
using ::testing::IsEmpty;

inline constexpr duration round_trip = 10ms;

struct no_problem_expected : observer {
  void on_background_error(const error& problem) override { ADD_FAILURE() << problem.message(); }
};

struct member {
  simulation::process& process;
  client zk;
  work_queue_options options;
  work_queue queue{zk, options};
};

struct crowd {
  explicit crowd(simulation_options given = {}) : world(at_distance(std::move(given))) {}
  crowd(const crowd&) = delete;
  crowd& operator=(const crowd&) = delete;
  ~crowd() {
    for (auto& one : all) one.zk.close();
    world.run_for(1s);
  }

  static simulation_options at_distance(simulation_options given) {
    given.least_latency = round_trip * 49 / 100;
    given.most_latency = round_trip * 51 / 100;
    return given;
  }

  member& add(const work_queue_options& options = {.path = "/q"}, client_options login = {}) {
    auto& process = world.add_process();
    login.session_timeout = 10s;
    if (!login.observer) login.observer = std::make_shared<no_problem_expected>();
    static_cast<sim_process&>(process).host().taps.push_back(counter);
    return all.emplace_back(member{process, process.connect(std::move(login)).value(), options});
  }
  result<std::int64_t> put(member& by, std::size_t count = 1) {
    return wait_for<std::int64_t>(world, [&](auto done) { by.queue.async_put_many({count, "task"}, std::move(done)); });
  }
  void commit(const transaction& writes) {
    ASSERT_TRUE(wait_for<std::vector<transaction_result>>(
        world, [&](auto done) { admin.zk.async_commit(writes, std::move(done)); }));
  }
  [[nodiscard]] std::vector<std::string> below(const std::string& directory) const {
    return world.nodes("/q/" + directory + '/');
  }

  std::size_t requests = 0;  ///< On the wire.
  std::size_t listings = 0;  ///< The requests for `idle` alone.
  std::size_t reads = 0;     ///< The requests that name the tail or a task.
  const std::shared_ptr<sim_host::tap> counter =
      std::make_shared<sim_host::tap>([this](std::size_t /*server*/, std::string_view frame, bool is_handshake) {
        ++requests;
        const bool names_line = !is_handshake && frame.ends_with(std::string_view("/q/idle\0", 8));
        listings += names_line && frame.find("/q/t") == std::string_view::npos ? 1U : 0U;
        reads += frame.find("/q/tasks") != std::string_view::npos ? 1U : 0U;
        return false;
      });
  simulation world;
  std::deque<member> all;
  member& admin = add();
};

}  // namespace zkr::testing::of_crowded_queues

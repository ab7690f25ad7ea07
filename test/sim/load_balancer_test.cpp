#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <string>

#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Clients that know a single address, behind which each connection reaches a random server.
namespace zkr::testing::balanced {
namespace {

using namespace std::chrono_literals;

struct lock_owner {
  client zk;
  held_lock lock = {};
};

// The session timeout is the default, and the servers have the settings of `zkr ensemble init`.
TEST(load_balancer, no_lock_is_at_risk_while_each_server_is_frozen_in_turn) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    simulation world({.seed = seed,
                      .servers = 3,
                      .sync_limit = 3,
                      .tick_time = 1s,
                      .load_balancer = true,
                      .max_session_timeout = 40s});
    std::deque<lock_owner> owners;
    for (int i = 0; i < 4; ++i) {
      auto& one = owners.emplace_back(lock_owner{world.add_process().connect().value()});
      mutex(one.zk, {.path = "/lock" + std::to_string(i)}).async_acquire([&one](result<held_lock> got) {
        one.lock = std::move(got).value();
      });
      ASSERT_TRUE(world.run_until([&] { return one.lock.held(); }));
    }
    for (std::size_t turn = 0; turn < 30; ++turn) {
      world.run_for(15s + 170ms * turn);
      world.pause_server(turn % 3);
      world.run_for(25s);
      world.resume_server(turn % 3);
      for (const auto& one : owners) {
        ASSERT_FALSE(one.lock.at_risk().stop_requested()) << "seed " << seed << ", turn " << turn;
      }
    }
  }
}

TEST(load_balancer, a_single_server_that_pauses_briefly_costs_no_lock) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    simulation world({.seed = seed, .tick_time = 1s});
    lock_owner one{world.add_process().connect().value()};
    mutex(one.zk, {.path = "/lock"}).async_acquire([&](result<held_lock> got) { one.lock = std::move(got).value(); });
    world.run_for(20s + 250ms * seed);
    world.pause_server(0);
    world.run_for(5s);
    world.resume_server(0);
    world.run_for(20s);
    EXPECT_FALSE(one.lock.at_risk().stop_requested()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace zkr::testing::balanced

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <optional>

#include "support/code_of.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/testing/simulation.hpp"

// A restarted broker waits for its predecessor's session to expire, and the servers give that session more time meanwhile.
namespace zkr::testing::dead_predecessor {
namespace {

using namespace std::chrono_literals;

/// Registers a broker, starts a second one with its ID, and runs `fault` some seconds later. Returns the second's result.
errc second_broker(std::uint64_t seed, std::size_t servers, bool first_dies,
                   const std::function<void(simulation&)>& fault) {
  simulation world({.seed = seed, .servers = servers, .tick_time = 2s});
  const broker_info info{.endpoints = {{.host = "broker", .port = 9092}}};
  auto& old_process = world.add_process();
  auto old_client = old_process.connect().value();
  std::optional<result<registration>> first;
  broker_registry(old_client).async_register_broker(7, info, [&](auto made) { first.emplace(std::move(made)); });
  EXPECT_TRUE(world.run_until([&] { return first && *first; }));
  if (first_dies) old_process.crash();

  auto new_client = world.add_process().connect().value();
  std::optional<result<registration>> second;
  broker_registry(new_client).async_register_broker(7, info, [&](auto made) { second.emplace(std::move(made)); });
  world.run_for(1s * seed);
  fault(world);
  EXPECT_TRUE(world.run_until([&] { return second.has_value(); }, 3min));
  return second ? code_of(*second) : errc::timed_out;
}

void kill_leader(simulation& world) { world.kill_server(world.leader().value()); }

TEST(restarted_broker, gets_its_id_after_an_election) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed)
    EXPECT_EQ(second_broker(seed, 3, true, kill_leader), errc::ok) << seed;
}

TEST(restarted_broker, gets_its_id_after_the_server_has_restarted) {
  const auto restart = [](simulation& world) {
    world.kill_server(0);
    world.run_for(3s);
    world.start_server(0);
  };
  for (std::uint64_t seed = 1; seed <= 20; ++seed) EXPECT_EQ(second_broker(seed, 1, true, restart), errc::ok) << seed;
}

TEST(restarted_broker, gets_its_id_if_its_wait_ends_while_the_leader_is_stalled) {
  const auto stall = [](simulation& world) { world.pause_server(world.leader().value()); };
  for (std::uint64_t seed = 10; seed <= 21; ++seed) EXPECT_EQ(second_broker(seed, 3, true, stall), errc::ok) << seed;
}

TEST(restarted_broker, is_still_refused_after_an_election_if_the_other_broker_is_alive) {
  for (std::uint64_t seed = 1; seed <= 20; seed += 4) {
    EXPECT_EQ(second_broker(seed, 3, false, kill_leader), errc::node_exists) << seed;
  }
}

}  // namespace
}  // namespace zkr::testing::dead_predecessor

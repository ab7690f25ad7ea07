#include <gtest/gtest.h>

#include <optional>
#include <stop_token>

#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Cohorts with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

struct member {
  simulation::process& process;
  client zk = process.connect({.session_timeout = 4s}).value();
  mutex lock{zk, {.path = "/l", .cohort = 4}};
  held_lock held = {};

  explicit member(simulation& in) : process(in.add_process()) {}
};

TEST(CohortsInSimulation, who_comes_while_the_last_gives_up_is_not_refused) {
  simulation world;
  member theirs(world);
  member mine(world);
  theirs.lock.async_acquire([&](result<held_lock> got) { theirs.held = std::move(got).value(); });
  ASSERT_TRUE(world.run_until([&] { return theirs.held.held(); }));
  std::stop_source stop;
  std::optional<result<held_lock>> next;
  mine.lock.async_acquire(
      [&](const result<held_lock>& got) {
        EXPECT_EQ(got.error().code(), errc::cancelled);
        mine.lock.async_acquire([&](result<held_lock> second) { next.emplace(std::move(second)); });
      },
      {.stop = stop.get_token()});
  ASSERT_TRUE(world.run_until([&] { return world.nodes("/l/").size() == 2; }));
  stop.request_stop();
  world.run_for(1s);
  theirs.held = {};
  ASSERT_TRUE(world.run_until([&] { return next.has_value(); }));
  EXPECT_TRUE(*next);
}

}  // namespace
}  // namespace zkr::testing

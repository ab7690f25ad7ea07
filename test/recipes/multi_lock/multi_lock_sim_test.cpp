#include <gtest/gtest.h>

#include <optional>

#include "zkrecipes/recipes/multi_lock.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Several locks as one with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace multi_lock_sim_test {

using namespace std::chrono_literals;

constexpr duration session_timeout = 4s;

/// A process that wants some of the locks.
struct contender {
  simulation& world;
  simulation::process& process = world.add_process();
  client zk = process.connect({.session_timeout = session_timeout}).value();
  held_locks locks = {};
  std::stop_source stop = {};
  bool waits = false;
  int answers = 0;
  std::optional<errc> problem = {};

  explicit contender(simulation& in) : world(in) {}

  void acquire(const std::vector<std::string>& wanted, std::optional<duration> timeout = std::nullopt) {
    multi_lock all(zk);
    for (const auto& path : wanted) all.add(mutex_options{.path = path});
    waits = true;
    stop = {};
    all.async_acquire(
        [this](result<held_locks> outcome) {
          waits = false;
          ++answers;
          if (outcome) {
            locks = *std::move(outcome);
          } else {
            problem = outcome.error().code();
          }
        },
        {.timeout = timeout, .stop = stop.get_token()});
  }
};

struct MultiLocksInSimulation : ::testing::Test {
  simulation world{{.tick_time = 500ms}};
  contender a{world};
  contender b{world};
};

TEST_F(MultiLocksInSimulation, one_that_is_lost_while_another_is_waited_for_is_acquired_again) {
  a.acquire({"/b"});
  ASSERT_TRUE(world.run_until([&] { return a.locks.held(); }));
  b.acquire({"/a", "/b"});
  ASSERT_TRUE(world.run_until([&] { return world.nodes("/b/").size() == 2; }));
  const auto first = world.nodes("/a/");
  ASSERT_EQ(first.size(), 1U);
  a.zk.async_remove(first.front(), any_version, [](const result<void>&) {});
  world.run_for(session_timeout);  // a heartbeat finds out
  EXPECT_EQ(b.answers, 0);
  a.locks = {};
  ASSERT_TRUE(world.run_until([&] { return b.answers > 0; }));
  EXPECT_TRUE(b.locks.held());
  EXPECT_EQ(world.nodes("/a/"), std::vector<std::string>{b.locks.grants()[0].path()});
  EXPECT_NE(b.locks.grants()[0].path(), first.front());
}

TEST_F(MultiLocksInSimulation, one_deadline_is_for_all_of_them) {
  a.acquire({"/b"});
  ASSERT_TRUE(world.run_until([&] { return a.locks.held(); }));
  const auto began = world.now();
  b.acquire({"/a", "/b"}, 3s);
  ASSERT_TRUE(world.run_until([&] { return b.answers > 0; }));
  EXPECT_EQ(b.problem, errc::timed_out);
  EXPECT_GE(world.now() - began, 3s);
  EXPECT_LE(world.now() - began, 3100ms);
  ASSERT_TRUE(world.run_until([&] { return world.nodes("/a/").empty() && world.nodes("/b/").size() == 1; }, 1s));
  EXPECT_EQ(b.answers, 1);
}

}  // namespace multi_lock_sim_test
}  // namespace zkr::testing

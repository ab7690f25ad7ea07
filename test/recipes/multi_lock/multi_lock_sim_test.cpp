#include <gtest/gtest.h>

#include <optional>

#include "sim/wait_for.hpp"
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

TEST_F(MultiLocksInSimulation, those_after_the_one_that_it_waits_for_are_not_touched) {
  const std::vector<std::string> paths{"/a", "/b", "/c", "/d", "/e", "/f"};
  for (std::size_t taken = 0; taken < 3; ++taken) {
    a.acquire({paths[taken]});
    ASSERT_TRUE(world.run_until([&] { return !a.waits; }));
    b.acquire(paths, 1s);
    ASSERT_TRUE(world.run_until([&] { return !b.waits; }));
    EXPECT_EQ(b.problem, errc::timed_out);
    // A contender would have created the lock's znode, and a brief one is enough to fail another process's try_acquire.
    for (auto i = taken + 1; i < paths.size(); ++i) EXPECT_FALSE(world.find(paths[i])) << paths[i];
  }
}

TEST_F(MultiLocksInSimulation, one_of_two_that_try_the_same_locks_at_once_succeeds) {
  for (int round = 0; round < 300; ++round) {
    int answers = 0;
    for (auto* const one : {&a, &b}) {
      multi_lock all(one->zk);
      for (const char* path : {"/a", "/b", "/c", "/d", "/e", "/f"}) all.add(mutex_options{.path = path});
      all.async_try_acquire([&answers, one](result<maybe<held_locks>> got) {
        ++answers;
        if (got.value()) one->locks = std::move(**got);
      });
    }
    ASSERT_TRUE(world.run_until([&] { return answers == 2; }));
    ASSERT_NE(a.locks.held(), b.locks.held()) << round;
    a.locks = {};
    b.locks = {};
    world.run_for(100ms);
  }
}

TEST_F(MultiLocksInSimulation, a_try_stops_at_the_first_one_that_is_taken) {
  a.acquire({"/b"});
  ASSERT_TRUE(world.run_until([&] { return a.locks.held(); }));
  multi_lock all(b.zk);
  for (const char* path : {"/a", "/b", "/c", "/d"}) all.add(mutex_options{.path = path});
  const auto got = wait_for<maybe<held_locks>>(world, [&](auto done) { all.async_try_acquire(std::move(done)); });
  EXPECT_FALSE(got.value().has_value());
  world.run_for(1s);
  EXPECT_FALSE(world.find("/c") || world.find("/d"));
}

}  // namespace multi_lock_sim_test
}  // namespace zkr::testing

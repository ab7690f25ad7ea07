#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <vector>

#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/testing/simulation.hpp"

// How many round trips and requests a lock takes, where a round trip is 10 ms: a network between data centres, in virtual time.
namespace zkr::testing {
namespace round_trips_test {

using namespace std::chrono_literals;
using ::testing::Each;
using ::testing::Le;

constexpr duration round_trip = 10ms;

struct contender {
  explicit contender(client connected) : zk(std::move(connected)) {}

  client zk;
  mutex lock{zk, {.path = "/lock"}};
  held_lock held = {};
  std::optional<time_point> granted_at = {};

  void acquire(const simulation& in) {
    granted_at.reset();
    lock.async_acquire([this, &in](result<held_lock> got) {
      held = std::move(got).value();
      granted_at = in.now();
    });
  }
};

/// Counts what recipes ask the server for.
struct requests final : observer {
  int count = 0;
  void on_machine_step(const recipes::machine_step& step) override { count += step.answered.empty() ? 0 : 1; }
};

struct RoundTrips : ::testing::Test {
  simulation world{{.tick_time = 500ms, .least_latency = round_trip / 2, .most_latency = round_trip / 2}};
  std::vector<std::unique_ptr<contender>> all;

  contender& add() {
    all.push_back(std::make_unique<contender>(world.add_process().connect({.session_timeout = 10s}).value()));
    return *all.back();
  }
  [[nodiscard]] duration until_granted(const contender& who) {
    const auto began = world.now();
    EXPECT_TRUE(world.run_until([&] { return who.granted_at.has_value(); }));
    return *who.granted_at - began;
  }
  [[nodiscard]] duration acquire(contender& who) {
    who.acquire(world);
    return until_granted(who);
  }
  void give_back(contender& who) {
    who.held.release().value();
    world.run_for(1s);
  }
};

TEST_F(RoundTrips, an_uncontended_lock_is_acquired_in_one) {
  auto& only = add();
  (void)acquire(only);  // makes the session and the directory
  give_back(only);
  for (int i = 0; i < 5; ++i) {
    EXPECT_LE(acquire(only), round_trip * 11 / 10);
    give_back(only);
  }
}

TEST_F(RoundTrips, after_a_long_time_without_use_the_lease_takes_one_more) {
  auto& only = add();
  only.zk.async_create("/lock", {}, {}, [](const result<created>& made) { ASSERT_TRUE(made); });  // no container
  (void)acquire(only);
  give_back(only);
  for (const duration idle : {duration(1min), duration(61s), duration(62s), duration(63s), duration(1h)}) {
    world.run_for(idle);
    EXPECT_LE(acquire(only), round_trip * 21 / 10) << "the mutex keeps the first link of the chain recent";
    give_back(only);
  }
}

/// Gives the lock back as soon as it has it, and lines up again.
void take_turns(zkr::mutex& lock, int& turns) {
  lock.async_acquire([&](result<held_lock> got) {
    if (!got) return;  // the end of the test
    ++turns;
    got->release().value();
    take_turns(lock, turns);
  });
}

TEST_F(RoundTrips, a_turn_among_many_costs_four_requests) {
  for (const int contenders : {2, 3, 16}) {
    const auto asked = std::make_shared<requests>();
    int turns = 0;
    std::vector<client> clients;
    std::vector<zkr::mutex> locks;
    for (int i = 0; i < contenders; ++i) {
      clients.push_back(world.add_process().connect({.session_timeout = 10s, .observer = asked}).value());
      locks.push_back({clients.back(), {.path = "/lock-of-" + std::to_string(contenders)}});
    }
    for (auto& lock : locks) take_turns(lock, turns);
    const auto reach = [&](int wanted) { return world.run_until([&] { return turns == wanted; }); };
    ASSERT_TRUE(reach(3 * contenders));
    const int before = asked->count;
    ASSERT_TRUE(reach(13 * contenders));
    EXPECT_EQ(asked->count - before, 4 * 10 * contenders) << contenders;
    clients.clear();
    for (auto& one : locks) one = {{}, {}};
  }
}

TEST_F(RoundTrips, the_next_of_two_has_it_one_after_the_release) {
  auto* first = &add();
  auto* second = &add();
  (void)acquire(*first);
  std::vector<duration> took;
  for (int i = 0; i < 10; ++i) {
    second->acquire(world);
    world.run_for(3s);
    first->held.release().value();
    took.push_back(until_granted(*second));
    std::swap(first, second);
  }
  EXPECT_THAT(took, Each(Le(round_trip * 12 / 10)));
}

}  // namespace round_trips_test
}  // namespace zkr::testing

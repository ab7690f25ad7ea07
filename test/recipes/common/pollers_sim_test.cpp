#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <random>

#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"
#include "zkrecipes/timer.hpp"

// Many clients poll one lock with try_acquire, so that its queue is never empty.
namespace zkr::testing::pollers_sim_test {

using namespace std::chrono_literals;

constexpr duration round_trip = 20ms;
constexpr int crowd = 24;

enum class polled { mutex, writer, last_permit };

struct listing_counter final : observer {
  int count = 0;
  void on_machine_step(const recipes::machine_step& step) override { count += step.answered == "list" ? 1 : 0; }
};

struct pollers : ::testing::TestWithParam<polled> {
  struct poller {
    std::shared_ptr<listing_counter> listings;
    client zk;
    timer pause{zk};
  };

  simulation world{{.least_latency = round_trip / 2, .most_latency = round_trip / 2}};
  std::deque<poller> all;
  std::mt19937 random{1};
  int successes = 0;
  int most_listings = 0;

  poller& add() {
    const auto listings = std::make_shared<listing_counter>();
    all.push_back({listings, world.add_process().connect({.observer = listings}).value()});
    return all.back();
  }
  static void attempt(const client& zk, handler<grant> done) {
    auto told = [done = std::move(done)](auto got) mutable {
      if (!got.has_value()) return done(got.error());
      done(got->has_value() ? grant(std::move(**got)) : grant());
    };
    switch (GetParam()) {
      case polled::mutex: return mutex(zk, {.path = "/l"}).async_try_acquire(std::move(told));
      case polled::writer: return shared_mutex(zk, {.path = "/l"}).async_try_acquire(std::move(told));
      case polled::last_permit:
        return semaphore(zk, {.path = "/l", .permits = crowd}).async_try_acquire(std::move(told));
    }
  }
  grant attempt(const poller& by) {
    return wait_for<grant>(world, [&](auto done) { attempt(by.zk, std::move(done)); }).value();
  }
  /// Takes all that is free.
  std::vector<grant> fill(const poller& by) {
    std::vector<grant> held;
    held.reserve(crowd);
    for (int i = 0; i < (GetParam() == polled::last_permit ? crowd : 1); ++i) held.push_back(attempt(by));
    EXPECT_TRUE(held.back().held());
    return held;
  }
  /// A successful poller releases the lock at once.
  void poll(poller& one) {
    one.listings->count = 0;
    attempt(one.zk, [this, &one](const result<grant>& got) {
      if (!got.has_value()) return;  // the end of the test
      successes += got->held() ? 1 : 0;
      most_listings = std::max(most_listings, one.listings->count);
      one.pause.async_wait_for(5ms + 1us * (random() % 10'000), [this, &one](const result<void>& over) {
        if (over) poll(one);
      });
    });
  }
  /// A semaphore lists its internal lock and its leases.
  static int queues() { return GetParam() == polled::last_permit ? 2 : 1; }
};

TEST_P(pollers, keep_getting_a_lock_that_is_free) {
  auto held = fill(add());
  for (int i = 0; i < crowd; ++i) {
    poll(add());
    world.run_for(3ms);
  }
  world.run_for(1s);
  EXPECT_EQ(successes, 0);
  held.pop_back();
  for (int second = 0; second < 5; ++second) {
    successes = 0;
    world.run_for(1s);
    EXPECT_GT(successes, 0) << second;
  }
  EXPECT_LE(most_listings, 3 * queues());
  for (auto& one : all) one.zk.close();
  world.run_for(1s);
}

TEST_P(pollers, that_are_alone_succeed_without_a_further_round_trip_and_fail_in_two) {
  auto& holder = add();
  auto& other = add();
  (void)attempt(other);  // creates the session and the path
  world.run_for(1s);
  auto held = fill(holder);
  world.run_for(1s);
  auto began = world.now();
  EXPECT_FALSE(attempt(other).held());
  EXPECT_LE(world.now() - began, round_trip * 21 / 10);
  held.pop_back();
  world.run_for(1s);
  began = world.now();
  EXPECT_TRUE(attempt(other).held());
  EXPECT_LE(world.now() - began, queues() * round_trip * 11 / 10);
}

INSTANTIATE_TEST_SUITE_P(Locks, pollers, ::testing::Values(polled::mutex, polled::writer, polled::last_permit),
                         [](const auto& of) {
                           return of.param == polled::mutex    ? "mutex"
                                  : of.param == polled::writer ? "writer"
                                                               : "last_permit";
                         });

}  // namespace zkr::testing::pollers_sim_test

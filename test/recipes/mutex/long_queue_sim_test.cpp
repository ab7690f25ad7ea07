#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <vector>

#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/testing/simulation.hpp"

// The release marks of long queues: see recipes/common/contenders/PROTOCOL.md.
namespace zkr::testing::long_queue_sim_test {
namespace {

using namespace std::chrono_literals;

struct listings final : observer {
  int count = 0;
  void on_machine_step(const recipes::machine_step& step) override { count += step.answered == "list" ? 1 : 0; }
};

struct waiter {
  std::stop_source stop;
  held_lock lock;
};

/// After fill(), waiter 40 of 100 holds the lock. The first 33 arrived in a short queue and left no marks.
struct long_queue : ::testing::Test {
  static constexpr std::size_t length = 100;

  simulation world;
  std::shared_ptr<listings> listed = std::make_shared<listings>();
  std::deque<waiter> waiters;
  simulation::process& process = world.add_process();
  client one = process.connect({.observer = listed}).value();
  client other = world.add_process().connect({.observer = listed}).value();
  std::size_t turn = 0;

  void join(const client& on, const std::string& path = "/m") {
    auto& own = waiters.emplace_back();
    mutex(on, {.path = path})
        .async_acquire(
            [&own](result<held_lock> got) {
              if (got) own.lock = *std::move(got);
            },
            {.stop = own.stop.get_token()});
  }
  void fill() {
    for (std::size_t i = 0; i < length; ++i) {
      join(i % 2 == 0 ? one : other);
      world.run_for(20ms);
    }
    while (turn < 40) pass_on();
    listed->count = 0;
  }
  [[nodiscard]] std::vector<std::size_t> holders() const {
    std::vector<std::size_t> all;
    for (std::size_t i = 0; i < waiters.size(); ++i) {
      if (waiters[i].lock.held()) all.push_back(i);
    }
    return all;
  }
  void pass_on(std::size_t steps = 1) {
    waiters[turn].lock = {};
    turn += steps;
    ASSERT_TRUE(world.run_until([this] { return !holders().empty(); }));
    world.run_for(20ms);
    ASSERT_EQ(holders(), std::vector{turn});
  }
};

TEST_F(long_queue, a_handoff_lists_nothing) {
  fill();
  while (turn + 1 < length) pass_on();
  EXPECT_EQ(listed->count, 0);
}

TEST_F(long_queue, a_predecessor_that_gives_up_does_not_pass_the_lock_on) {
  fill();
  waiters[turn + 1].stop.request_stop();
  waiters[turn + 3].stop.request_stop();
  world.run_for(1s);
  EXPECT_EQ(holders(), std::vector{turn});
  pass_on(2);
  pass_on(2);
}

TEST_F(long_queue, a_waiter_whose_znode_was_deleted_does_not_follow_the_mark) {
  fill();
  const auto suffix = "00000000" + std::to_string(turn + 2);
  for (const auto& path : world.nodes("/m/")) {
    if (path.ends_with(suffix))
      one.async_remove(path, any_version, [](const result<void>& gone) { EXPECT_TRUE(gone); });
  }
  world.run_for(1s);
  pass_on();
  pass_on(2);
}

TEST_F(long_queue, the_users_data_in_the_directory_is_kept) {
  fill();
  one.async_set("/m", "mine", any_version, [](const result<stat_t>& set) { EXPECT_TRUE(set); });
  world.run_for(1s);
  for (int i = 0; i < 5; ++i) pass_on();
  EXPECT_EQ(world.find("/m")->data, "mine");
}

TEST_F(long_queue, a_release_whose_reply_is_lost_is_confirmed) {
  fill();
  world.lose_next_reply(process);
  bool confirmed = false;
  waiters[turn].lock.async_release([&](const result<void>& verdict) { confirmed = verdict.has_value(); });
  pass_on();
  EXPECT_TRUE(world.run_until([&] { return confirmed; }));
}

TEST_F(long_queue, the_contenders_of_one_client_line_up_without_listing) {
  join(one);
  world.run_for(1s);
  for (int i = 0; i < 1000; ++i) join(one);
  world.run_for(5s);
  EXPECT_LT(listed->count, 40);
  while (turn < 60) pass_on();
}

TEST_F(long_queue, the_next_in_line_does_not_take_the_lock_after_its_znode_was_deleted) {
  fill();
  world.run_for(1s);
  for (const auto& path : world.nodes("/m/")) {
    if (path.ends_with("00000000" + std::to_string(turn + 1)))
      one.async_remove(path, any_version, [](const result<void>& gone) { EXPECT_TRUE(gone); });
  }
  pass_on(2);
}

TEST_F(long_queue, two_clients_that_join_in_turn_share_listings) {
  for (int i = 0; i < 1000; ++i) {
    join(i % 2 == 0 ? one : other);
    world.run_for(100us);
  }
  world.run_for(5s);
  EXPECT_EQ(world.nodes("/m/").size(), 1000U);
  EXPECT_LT(listed->count, 250);
  EXPECT_EQ(holders().size(), 1U);
}

}  // namespace
}  // namespace zkr::testing::long_queue_sim_test

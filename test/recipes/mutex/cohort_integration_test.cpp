#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <list>
#include <mutex>
#include <thread>

#include "recipes/support/asked_meanwhile.hpp"
#include "recipes/support/with_server.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// Threads of one process that have one contender's node together, with the bundled server, real threads and libzookeeper.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct Cohorts : with_server {
  static zkr::mutex mutex(const operations& on, int cohort = 1000) {
    return {on, {.path = "/app/lock", .cohort = cohort}};
  }
  std::vector<std::string> nodes() { return names_in("/app/lock"); }
  bool empty_soon() {
    return eventually([&] { return nodes().empty(); });
  }

  /// Whoever waits for a lock, and what came of it.
  struct waiting {
    std::string who;
    std::optional<result<held_lock>> got = std::nullopt;
  };
  std::mutex guard;
  std::list<waiting> all;          // guarded by guard, as the next
  std::vector<std::string> order;  // of those who got it

  waiting& wait_for(zkr::mutex& lock, std::string who, call_options wait = {}) {
    const std::scoped_lock mine(guard);
    auto& added = all.emplace_back(waiting{std::move(who)});
    lock.async_acquire(
        [this, &added](result<held_lock> got) {
          const std::scoped_lock inner(guard);
          if (got) order.push_back(added.who);
          added.got.emplace(std::move(got));
        },
        std::move(wait));
    return added;
  }
  bool has(const waiting& whom) {
    return eventually([&] {
      const std::scoped_lock mine(guard);
      return whom.got.has_value();
    });
  }
  void give_back(waiting& whom) {
    ASSERT_TRUE(has(whom));
    whom.got->value().release().value();
  }
};

TEST_F(Cohorts, cohort_lets_the_next_in_the_process_have_the_same_node) {
  auto mine = mutex(one);
  auto& first = wait_for(mine, "1");
  ASSERT_TRUE(has(first));
  const asked_meanwhile asked(zk);
  auto& second = wait_for(mine, "2");
  auto copy = mine;
  auto& third = wait_for(copy, "3");
  const auto& held = first.got->value();
  EXPECT_TRUE(held.held());
  EXPECT_FALSE(second.got);
  give_back(first);
  EXPECT_FALSE(first.got->value().held());
  ASSERT_TRUE(has(second));
  EXPECT_FALSE(third.got);
  EXPECT_TRUE(second.got->value().held());
  EXPECT_EQ(second.got->value().path(), held.path());
  EXPECT_EQ(second.got->value().fencing_token(), held.fencing_token());
  EXPECT_EQ(code_of(second.got->value().release({})), errc::ok) << "told at once that it was passed on";
  ASSERT_TRUE(has(third));
  EXPECT_EQ(asked.cycle_requests(), 0);
  EXPECT_THAT(nodes(), SizeIs(1));
  EXPECT_EQ(code_of(first.got->value().release()), errc::ownership_lost);
  third.got->value().release({}).value();
  EXPECT_THAT(nodes(), IsEmpty()) << "who waits for the release of the last waits for the server";
}

TEST_F(Cohorts, others_come_after_so_many) {
  auto mine = mutex(one, 3);
  auto theirs = mutex(two);
  for (const auto* who : {"a", "a", "a", "a", "a"}) wait_for(mine, who);
  ASSERT_TRUE(has(all.front()));
  wait_for(theirs, "b");
  ASSERT_TRUE(eventually([&] { return nodes().size() == 2; }));
  for (int left = 6; left > 0; --left) {
    waiting* next = nullptr;
    ASSERT_TRUE(eventually([&] {
      const std::scoped_lock look(guard);
      for (auto& each : all) {
        if (each.got && each.got->value().held()) next = &each;
      }
      return next != nullptr;
    }));
    give_back(*next);
  }
  EXPECT_THAT(order, ElementsAre("a", "a", "a", "b", "a", "a"));
  EXPECT_TRUE(empty_soon());
}

TEST_F(Cohorts, a_lost_session_ends_the_turn_and_the_others_contend_anew) {
  auto mine = mutex(one);
  auto& first = wait_for(mine, "1");
  ASSERT_TRUE(has(first));
  give_back(first);
  auto& second = wait_for(mine, "2");
  auto& third = wait_for(mine, "3");
  ASSERT_TRUE(has(second));
  const auto before = first.got->value().lost();
  const auto lost = second.got->value().lost();
  const auto token = second.got->value().fencing_token();
  zk.expire_session(one.session().id);
  ASSERT_TRUE(has(third)) << "it does not wait until the second gives back what it has lost";
  EXPECT_GT(third.got->value().fencing_token(), token);
  EXPECT_TRUE(eventually([&] { return lost.stop_requested(); }));
  EXPECT_TRUE(second.got->value().at_risk().stop_requested());
  EXPECT_FALSE(second.got->value().held());
  EXPECT_FALSE(before.stop_requested()) << "it was given back before";
  EXPECT_EQ(code_of(second.got->value().release()), errc::ownership_lost);
  EXPECT_TRUE(third.got->value().held());
  give_back(third);
  EXPECT_TRUE(empty_soon());
}

TEST_F(Cohorts, a_wait_that_is_over_is_passed_by_and_leaves_nothing) {
  auto theirs = mutex(two).acquire().value();
  auto mine = mutex(one);
  std::stop_source stop;
  auto& late = wait_for(mine, "late", {.timeout = 2 * tick});
  auto& cancelled = wait_for(mine, "cancelled", {.stop = stop.get_token()});
  ASSERT_TRUE(has(late));
  EXPECT_EQ(code_of(*late.got), errc::timed_out);
  EXPECT_THAT(late.got->error().message(), ::testing::HasSubstr("/app/lock"));
  EXPECT_THAT(nodes(), SizeIs(2));
  stop.request_stop();
  ASSERT_TRUE(has(cancelled));
  EXPECT_EQ(code_of(*cancelled.got), errc::cancelled);
  EXPECT_TRUE(eventually([&] { return nodes().size() == 1; })) << "nobody wants the node any more";
  auto& again = wait_for(mine, "again");
  theirs.release().value();
  ASSERT_TRUE(has(again));
  EXPECT_EQ(code_of(mine.acquire({.timeout = tick})), errc::timed_out);
  give_back(again);
  EXPECT_TRUE(empty_soon());
}

TEST_F(Cohorts, trying_does_not_wait_for_the_others) {
  auto mine = mutex(one);
  auto held = mine.try_acquire().value();
  ASSERT_TRUE(held);
  const asked_meanwhile asked(zk);
  EXPECT_FALSE(mine.try_acquire().value().has_value());
  EXPECT_EQ(asked.cycle_requests(), 0) << "that is known here";
  EXPECT_FALSE(mutex(two).try_acquire().value().has_value());
  auto& next = wait_for(mine, "next");
  held->release().value();
  give_back(next);
  ASSERT_TRUE(empty_soon());
  const auto theirs = mutex(two).acquire().value();
  EXPECT_FALSE(mine.try_acquire().value().has_value());
  EXPECT_TRUE(eventually([&] { return nodes().size() == 1; }));
}

TEST_F(Cohorts, threads_and_clients_exclude_each_other_and_the_object_may_go_first) {
  std::atomic<int> inside = 0;
  std::atomic<int> cycles = 0;
  std::atomic<bool> two_at_once = false;
  {
    auto here = mutex(one, 4);
    auto there = mutex(two, 4);
    std::vector<std::jthread> threads;
    for (const auto* lock : {&here, &here, &here, &there, &there, &there}) {
      threads.emplace_back([&, own = *lock]() mutable {
        for (int i = 0; i < 20; ++i) {
          const auto held = own.acquire().value();
          if (++inside != 1) two_at_once = true;
          if (held.held()) ++cycles;
          --inside;
        }
      });
    }
  }
  EXPECT_FALSE(two_at_once);
  EXPECT_EQ(cycles, 120);
  EXPECT_TRUE(empty_soon());
  const auto last = mutex(one).acquire().value();
  EXPECT_TRUE(last.held()) << "its mutex is gone";
}

TEST_F(Cohorts, errors_reach_all_who_wait) {
  for (const int cohort : {0, 1001}) {
    EXPECT_EQ(code_of(mutex(one, cohort).acquire()), errc::invalid_argument);
    EXPECT_EQ(code_of(mutex(one, cohort).try_acquire()), errc::invalid_argument);
  }
  zkr::mutex nowhere(one, {.path = "app", .cohort = 2});
  EXPECT_EQ(code_of(nowhere.acquire()), errc::invalid_path);
  EXPECT_EQ(code_of(nowhere.try_acquire()), errc::invalid_path);
  auto theirs = mutex(two).acquire().value();
  auto mine = mutex(one);
  auto& first = wait_for(mine, "1");
  auto& second = wait_for(mine, "2");
  ASSERT_TRUE(eventually([&] { return nodes().size() == 2; }));
  one.close();
  ASSERT_TRUE(has(first) && has(second));
  EXPECT_EQ(code_of(*first.got), errc::closed);
  EXPECT_EQ(code_of(*second.got), errc::closed);
  EXPECT_EQ(code_of(mine.acquire()), errc::closed);
}

}  // namespace
}  // namespace zkr::testing

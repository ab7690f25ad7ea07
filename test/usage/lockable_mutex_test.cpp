#include "zkrecipes/recipes/lockable_mutex.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <future>
#include <mutex>
#include <thread>
#include <utility>

#include "recipes/support/with_server.hpp"

namespace zkr::testing::lockable {
namespace {

using namespace std::chrono_literals;

struct lockable_mutexes : with_server {
  std::atomic<int> losses = 0;
  lockable_mutex ours{one, {.path = "/a"}, [this] { ++losses; }};
  lockable_mutex theirs{two, {.path = "/a"}, [this] { ++losses; }};

  bool another_thread_gets_it() {
    return std::async(std::launch::async, [this] { return std::unique_lock(ours, 10ms).owns_lock(); }).get();
  }
};

TEST_F(lockable_mutexes, the_standard_guards_exclude_other_processes_and_threads) {
  {
    const std::scoped_lock guard(ours);
    EXPECT_TRUE(ours.held());
    EXPECT_TRUE(one.commit(transaction().only_while(ours.current()).create("/written")));
    EXPECT_FALSE(std::unique_lock(theirs, std::try_to_lock).owns_lock());
    EXPECT_FALSE(std::unique_lock(theirs, 20ms).owns_lock());
    EXPECT_FALSE(std::unique_lock(theirs, std::chrono::system_clock::time_point::min()).owns_lock());
    EXPECT_FALSE(another_thread_gets_it());
  }
  EXPECT_FALSE(ours.held());
  EXPECT_TRUE(std::unique_lock(theirs, std::chrono::hours::max()).owns_lock());
  EXPECT_EQ(losses, 0);
}

TEST_F(lockable_mutexes, scoped_lock_takes_two_locks_in_either_order) {
  lockable_mutex second(one, {.path = "/b"}, [this] { ++losses; });
  int turns = 0;
  const auto work = [&turns](lockable_mutex* early, lockable_mutex* late) {
    for (int i = 0; i < 5; ++i) {
      const std::scoped_lock guard(*early, *late);
      ++turns;
    }
  };
  {
    const std::jthread forwards(work, &ours, &second);
    const std::jthread backwards(work, &second, &ours);
  }
  EXPECT_EQ(turns, 10);
}

TEST_F(lockable_mutexes, a_loss_is_reported_once_and_other_threads_stay_out_until_unlock) {
  {
    const std::unique_lock guard(ours);
    ASSERT_TRUE(zk.expire_session(one.session().id));
    ASSERT_TRUE(eventually([&] { return losses == 1; }));
    EXPECT_FALSE(ours.held());
    EXPECT_FALSE(another_thread_gets_it());
  }
  const std::unique_lock again(ours);
  EXPECT_TRUE(ours.held());
  EXPECT_EQ(losses, 1);
}

TEST_F(lockable_mutexes, a_loss_has_been_reported_when_unlock_returns) {
  ours.lock();
  one.close();
  ours.unlock();
  EXPECT_EQ(losses, 1);
}

TEST_F(lockable_mutexes, an_error_is_thrown_and_leaves_it_unlocked) {
  lockable_mutex invalid(one, {.path = "relative"}, [] {});
  EXPECT_THROW(invalid.lock(), usage_exception);
  EXPECT_THROW((void)invalid.try_lock(), usage_exception);
  EXPECT_THROW(lockable_mutex(one, {.path = "/a"}, {}).lock(), usage_exception);
}

TEST_F(lockable_mutexes, a_free_lock_is_acquired_however_short_the_timeout) {
  EXPECT_TRUE(std::unique_lock(ours, 50us).owns_lock());
}

TEST_F(lockable_mutexes, sample) {
  auto& client = one;
  bool was_held = false;
  const auto rebuild_index = [&](const std::stop_token& lost) { was_held = !lost.stop_requested(); };
  // sample lockable
  zkr::lockable_mutex mutex(client, {.path = "/app/index-lock"}, [] { std::puts("lost the index lock"); });

  const std::scoped_lock guard(mutex);  // throws if the lock cannot be acquired
  rebuild_index(mutex.current().lost());
  // end
  EXPECT_TRUE(was_held);
}

}  // namespace
}  // namespace zkr::testing::lockable

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "recipes/support/with_server.hpp"
#include "zkrecipes/recipes/multi_lock.hpp"

// Several locks as one with the bundled server, real threads and libzookeeper.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct MultiLocks : with_server {
  static mutex_options at(std::string path) { return {.path = std::move(path)}; }
  static multi_lock both(const operations& on) { return multi_lock(on).add(at("/b")).add(at("/a")); }
  bool soon(const std::string& directory, std::size_t nodes) {
    return eventually([&] { return names_in(directory).size() == nodes; });
  }
};

TEST_F(MultiLocks, all_are_held_and_each_has_its_token) {
  auto locks = multi_lock(one)
                   .add(semaphore_options{.path = "/c", .permits = 3}, 2)
                   .add_shared(shared_mutex_options{.path = "/b"})
                   .add(at("/a"))
                   .add(shared_mutex_options{.path = "/d"})
                   .acquire()
                   .value();
  EXPECT_TRUE(locks.held());
  EXPECT_GT(locks.remaining(), duration::zero());
  ASSERT_EQ(locks.grants().size(), 4U);
  EXPECT_THAT(locks.grants()[0].path(), HasSubstr("/a/_c_")) << "in the order of their paths";
  EXPECT_THAT(locks.grants()[1].path(), HasSubstr("-__READ__"));
  EXPECT_THAT(locks.grants()[2].path(), HasSubstr("/c/leases/"));
  EXPECT_THAT(locks.grants()[3].path(), HasSubstr("-__WRIT__"));
  EXPECT_EQ(locks.fencing_token("/a"), one.exists(locks.grants()[0].path()).value().czxid);
  EXPECT_GT(locks.fencing_token("/c"), locks.fencing_token("/b"));
  EXPECT_EQ(locks.fencing_token("/x"), 0);
  EXPECT_TRUE(soon("/c/leases", 2));
  locks.release({}).value();
  EXPECT_FALSE(locks.held());
  EXPECT_FALSE(locks.lost().stop_requested()) << "given back";
  for (const auto* directory : {"/a", "/b", "/c/leases", "/c/locks", "/d"})
    EXPECT_TRUE(soon(directory, 0)) << directory;
}

TEST_F(MultiLocks, whoever_waits_keeps_what_it_has_and_gives_it_back_at_its_deadline) {
  auto held = mutex(one, at("/b")).acquire().value();
  auto waiting = std::async(std::launch::async, [&] { return both(two).acquire({.timeout = 6 * tick}); });
  EXPECT_TRUE(soon("/b", 2));
  EXPECT_FALSE(mutex(one, at("/a")).try_acquire().value().has_value());
  const auto outcome = waiting.get();
  ASSERT_EQ(code_of(outcome), errc::timed_out);
  EXPECT_THAT(outcome.error().message(), HasSubstr("/b")) << "it says what was waited for";
  EXPECT_TRUE(soon("/a", 0));
  EXPECT_TRUE(soon("/b", 1));
  EXPECT_TRUE(held.held());
}

TEST_F(MultiLocks, a_stopped_wait_leaves_nothing) {
  auto held = mutex(one, at("/b")).acquire().value();
  std::stop_source stop;
  std::promise<errc> code;
  both(two).async_acquire([&](const result<held_locks>& outcome) { code.set_value(code_of(outcome)); },
                          {.stop = stop.get_token()});
  ASSERT_TRUE(soon("/b", 2));
  stop.request_stop();
  EXPECT_EQ(code.get_future().get(), errc::cancelled);
  EXPECT_TRUE(soon("/a", 0));
  EXPECT_TRUE(soon("/b", 1));
}

TEST_F(MultiLocks, trying_is_all_or_nothing) {
  auto held = mutex(one, at("/b")).acquire().value();
  EXPECT_FALSE(both(two).try_acquire().value().has_value());
  EXPECT_TRUE(soon("/a", 0));
  held.release({}).value();
  std::promise<bool> had;
  both(two).async_try_acquire([&](const result<std::optional<held_locks>>& outcome) {
    had.set_value(outcome.has_value() && (*outcome)->held());
  });
  EXPECT_TRUE(had.get_future().get());
  EXPECT_TRUE(soon("/a", 0) && soon("/b", 0)) << "destroyed, so given back";
}

TEST_F(MultiLocks, two_who_name_them_in_other_orders_do_not_wait_in_a_circle) {
  std::atomic<int> inside = 0;
  std::atomic<int> cycles = 0;
  std::atomic<bool> two_at_once = false;
  const auto work = [&](const multi_lock& locks) {
    for (int i = 0; i < 15; ++i) {
      const auto held = locks.acquire().value();
      if (++inside != 1) two_at_once = true;
      if (held.held()) ++cycles;
      --inside;
    }
  };
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < 4; ++i) {
      const auto& on = i % 2 == 0 ? one : two;
      all.emplace_back([&work, locks = i < 2 ? multi_lock(on).add(at("/a")).add(at("/b"))
                                             : multi_lock(on).add(at("/b")).add(at("/a"))] { work(locks); });
    }
  }
  EXPECT_FALSE(two_at_once);
  EXPECT_EQ(cycles, 60);
}

TEST_F(MultiLocks, one_that_is_lost_loses_them_all) {
  auto locks = both(one).acquire().value();
  const auto lost = locks.lost();
  EXPECT_FALSE(lost.stop_requested());
  two.remove(locks.grants()[1].path()).value();
  EXPECT_TRUE(eventually([&] { return lost.stop_requested() && !locks.held(); }));
  EXPECT_TRUE(locks.at_risk().stop_requested());
  EXPECT_EQ(locks.remaining(), duration::zero());
  EXPECT_TRUE(locks.grants()[0].held()) << "until it is given back";
  EXPECT_EQ(code_of(locks.release()), errc::ownership_lost);
  EXPECT_TRUE(soon("/a", 0));
}

TEST_F(MultiLocks, a_lost_session_loses_them_and_the_next_follows) {
  auto locks = both(one).acquire().value();
  auto waiting = std::async(std::launch::async, [&] { return both(two).acquire().value(); });
  ASSERT_TRUE(soon("/a", 2));
  zk.expire_session(one.session().id);
  const auto next = waiting.get();
  EXPECT_TRUE(next.held());
  EXPECT_GT(next.fencing_token("/a"), locks.fencing_token("/a"));
  EXPECT_TRUE(eventually([&] { return locks.lost().stop_requested() && !locks.held(); }));
}

TEST_F(MultiLocks, bad_input_callbacks_and_a_closed_client_are_refused) {
  EXPECT_EQ(code_of(multi_lock(one).acquire()), errc::invalid_argument);
  EXPECT_EQ(code_of(multi_lock(one).add(at("/a")).add(at("/b")).add(at("/a")).try_acquire()), errc::invalid_argument);
  EXPECT_EQ(code_of(multi_lock(one).add(at("/a")).add(at("b")).acquire()), errc::invalid_path);
  EXPECT_EQ(code_of(multi_lock(one).add(semaphore_options{.path = "/s"}, 2).acquire()), errc::invalid_argument);
  std::promise<errc> code;
  one.async_exists("/", [&](const result<stat_t>&) { code.set_value(code_of(both(one).acquire())); });
  EXPECT_EQ(code.get_future().get(), errc::would_deadlock);
  one.close();
  EXPECT_EQ(code_of(both(one).acquire()), errc::closed);
  EXPECT_EQ(code_of(multi_lock({}).add(at("/a")).acquire()), errc::closed);
  held_locks none;
  EXPECT_FALSE(none.held());
  EXPECT_EQ(code_of(none.release()), errc::ownership_lost);
  EXPECT_EQ(code_of(none.release({.timeout = 1s})), errc::ownership_lost);
}

}  // namespace
}  // namespace zkr::testing

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <stop_token>

#include "recipes/support/with_any_server.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// A writer that becomes a reader, with real threads and libzookeeper, on either server.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

struct Downgrades : with_any_server {
  Downgrades() : with_any_server({.session_timeout = 4s}) {}

  const std::string path = folder + "/lock";

  [[nodiscard]] zkr::shared_mutex mutex(const operations& on) const { return {on, {.path = path}}; }
  std::size_t nodes() {
    auto list = one.children(path);
    return list ? list->names.size() : 0;
  }
};

TEST_F(Downgrades, let_readers_in_and_writers_not) {
  auto lock = mutex(one).acquire().value();
  const auto token = lock.fencing_token();
  const auto number = lock.path().substr(lock.path().size() - 10);
  auto writer = std::async(std::launch::async, [&] { return mutex(two).acquire({.timeout = 60s}).value(); });
  ASSERT_TRUE(eventually([&] { return nodes() == 2; }));
  EXPECT_FALSE(mutex(two).try_acquire_shared().value().has_value());

  ASSERT_TRUE(mutex(one).downgrade(lock));
  EXPECT_TRUE(lock.held());
  EXPECT_EQ(lock.fencing_token(), token);
  EXPECT_THAT(lock.path(), ::testing::EndsWith("-__READ__" + number));
  EXPECT_EQ(one.exists(lock.path()).value().ephemeral_owner, one.session().id);
  EXPECT_EQ(writer.wait_for(500ms), std::future_status::timeout) << "we read";
  EXPECT_TRUE(lock.held());
  EXPECT_FALSE(lock.lost().stop_requested());
  EXPECT_TRUE(one.commit(std::move(transaction().only_while(lock).create(folder + "/written"))));
  ASSERT_TRUE(mutex(one).downgrade(lock)) << "as it is";

  lock.release({}).value();
  const auto next = writer.get();
  EXPECT_GT(next.fencing_token(), token);
}

TEST_F(Downgrades, wake_the_readers_that_wait) {
  auto lock = mutex(one).acquire().value();
  auto first = std::async(std::launch::async, [&] { return mutex(two).acquire_shared({.timeout = 60s}).value(); });
  auto second = std::async(std::launch::async, [&] { return mutex(one).acquire_shared({.timeout = 60s}).value(); });
  ASSERT_TRUE(eventually([&] { return nodes() == 3; }));
  EXPECT_EQ(first.wait_for(100ms), std::future_status::timeout);
  std::promise<errc> done;
  mutex(one).async_downgrade(lock, [&](const result<void>& ended) { done.set_value(code_of(ended)); });
  EXPECT_EQ(done.get_future().get(), errc::ok);
  const auto reader = first.get();
  const auto other = second.get();
  EXPECT_TRUE(lock.held() && reader.held() && other.held());
  EXPECT_GT(reader.fencing_token(), lock.fencing_token());
}

TEST_F(Downgrades, of_a_lock_that_is_shared_or_not_ones_own) {
  auto shared = mutex(one).acquire_shared().value();
  const auto node = shared.path();
  EXPECT_TRUE(mutex(one).downgrade(shared));
  EXPECT_EQ(shared.path(), node);
  shared.release({}).value();
  EXPECT_EQ(code_of(mutex(one).downgrade(shared)), errc::ownership_lost);
  EXPECT_EQ(code_of(mutex(one).downgrade(held_lock())), errc::ownership_lost);

  const auto elsewhere = shared_mutex(one, {.path = folder + "/other"}).acquire().value();
  EXPECT_EQ(code_of(mutex(one).downgrade(elsewhere)), errc::invalid_argument);
  const auto plain = zkr::mutex(one, {.path = path}).acquire().value();
  EXPECT_EQ(code_of(mutex(one).downgrade(plain)), errc::invalid_argument);
  EXPECT_TRUE(elsewhere.held() && plain.held());
}

TEST_F(Downgrades, that_the_server_refuses_leave_the_lock_as_it_was) {
  auto lock = mutex(one).acquire().value();
  ASSERT_TRUE(one.set_acl(path, {{perms::read | perms::remove | perms::admin, "world", "anyone"}}));
  EXPECT_EQ(code_of(mutex(one).downgrade(lock)), errc::no_auth);
  EXPECT_THAT(lock.path(), ::testing::HasSubstr("__WRIT__"));
  EXPECT_FALSE(lock.lost().stop_requested());
  // Its node is checked again: by heartbeats, which end the grant once it is gone.
  one.remove(lock.path()).value();
  EXPECT_TRUE(eventually([&] { return lock.lost().stop_requested(); }));
}

TEST_F(Downgrades, whose_callers_give_up_are_carried_through) {
  auto lock = mutex(one).acquire().value();
  std::stop_source stop;
  stop.request_stop();
  const auto given_up = mutex(one).downgrade(lock, {.stop = stop.get_token()});
  ASSERT_EQ(code_of(given_up), errc::cancelled);
  EXPECT_EQ(given_up.error().outcome(), outcome::unknown);
  EXPECT_TRUE(mutex(two).acquire_shared({.timeout = 60s})) << "a reader is let in";
  EXPECT_TRUE(mutex(one).downgrade(lock));
  EXPECT_TRUE(lock.held());
}

TEST_F(Downgrades, end_with_the_grant_once_the_new_node_is_gone) {
  auto lock = mutex(one).acquire().value();
  ASSERT_TRUE(mutex(one).downgrade(lock));
  one.remove(lock.path()).value();
  EXPECT_TRUE(eventually([&] { return lock.lost().stop_requested(); }));
  EXPECT_FALSE(lock.held());
  EXPECT_EQ(code_of(mutex(one).downgrade(lock)), errc::ownership_lost);
}

}  // namespace
}  // namespace zkr::testing

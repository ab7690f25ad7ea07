#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

#include "recipes/support/with_any_server.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// Requests that a holder give up its mutex, with real threads and libzookeeper, on either server.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::SizeIs;

struct Revocations : with_any_server {
  Revocations() : with_any_server({.session_timeout = 4s}) {}

  const std::string path = folder + "/lock";

  [[nodiscard]] zkr::mutex mutex(const operations& on, acl_list acl = {}) const {
    return {on, {.path = path, .id = "host-1", .acl = std::move(acl)}};
  }
  [[nodiscard]] lock_contender first() const { return mutex(one).contenders().value().front(); }
};

TEST_F(Revocations, are_told_to_the_holder_once_and_force_nothing) {
  const auto lock = mutex(one).acquire().value();
  std::atomic<int> asked = 0;
  const auto told = mutex(one).on_revocation_request(lock, [&] { ++asked; });
  const auto holder = first();
  EXPECT_FALSE(holder.asked_to_leave);
  ASSERT_TRUE(mutex(two).request_revocation(holder));
  EXPECT_TRUE(eventually([&] { return asked == 1; }));
  EXPECT_EQ(one.get(lock.path()).value().data, "__REVOKE__") << "as Curator's Revoker writes it";
  EXPECT_EQ(one.get(lock.path()).value().stat.version, 1);
  ASSERT_TRUE(mutex(two).request_revocation(holder)) << "nothing more to do";
  EXPECT_EQ(one.get(lock.path()).value().stat.version, 1);
  EXPECT_TRUE(lock.held());
  const auto now = first();
  EXPECT_TRUE(now.asked_to_leave);
  EXPECT_EQ(now.id, "") << "the request has replaced it";
  EXPECT_EQ(asked, 1);
}

TEST_F(Revocations, of_long_ago_are_told_too) {
  const auto lock = mutex(one).acquire().value();
  two.set(lock.path(), "__REVOKE__").value();  // Curator's
  std::atomic<int> asked = 0;
  const auto told = mutex(one).on_revocation_request(lock, [&] { ++asked; });
  EXPECT_TRUE(eventually([&] { return asked == 1; }));
}

TEST_F(Revocations, are_not_told_after_the_release) {
  auto lock = mutex(one).acquire().value();
  std::atomic<int> asked = 0;
  const auto told = mutex(one).on_revocation_request(lock, [&] { ++asked; });
  const auto holder = first();
  // The node is there for a while after the release, for it may not be removed.
  ASSERT_TRUE(one.set_acl(path, {{perms::read | perms::create | perms::admin, "world", "anyone"}}));
  ASSERT_TRUE(lock.release());
  ASSERT_TRUE(mutex(two).request_revocation(holder));
  std::atomic<bool> seen = false;
  const auto watched =
      one.watch(holder.path, [&](const node_change& now) { seen = now.node && now.node->data == "__REVOKE__"; });
  ASSERT_TRUE(eventually([&] { return seen.load(); }));
  EXPECT_EQ(asked, 0);
  ASSERT_TRUE(one.set_acl(path, acl_list{{perms::all, "world", "anyone"}}));
}

TEST_F(Revocations, never_hit_another_node) {
  const auto lock = mutex(one).acquire().value();
  auto gone = first();
  gone.fencing_token -= 1;  // of another node by that name
  EXPECT_EQ(code_of(mutex(two).request_revocation(gone)), errc::no_node);
  gone.path += "1";
  EXPECT_EQ(code_of(mutex(two).request_revocation(gone)), errc::no_node);
  gone.path = folder;
  EXPECT_EQ(code_of(mutex(two).request_revocation(gone)), errc::invalid_argument);
  EXPECT_EQ(one.get(lock.path()).value().data, "host-1");
}

TEST_F(Revocations, need_the_permission_to_write) {
  const auto lock = mutex(one, {{perms::read, "world", "anyone"}}).acquire().value();
  EXPECT_EQ(code_of(mutex(two).request_revocation(first())), errc::no_auth);
}

TEST_F(Revocations, without_blocking_let_a_polite_holder_go) {
  auto lock = mutex(one).acquire().value();
  const auto told = mutex(one).on_revocation_request(lock, [&] { (void)lock.release(); });
  mutex(two).async_request_revocation(first(), [](const result<void>& done) { EXPECT_TRUE(done); });
  EXPECT_TRUE(mutex(two).acquire({.timeout = 60s}));
}

}  // namespace
}  // namespace zkr::testing

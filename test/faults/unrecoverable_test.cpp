#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>

#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/server.hpp"

// What the libzookeeper transport has to survive when a connection or a session ends.
namespace zkr::testing {
namespace unrecoverable_test {

using namespace std::chrono_literals;

struct libzookeeper_session : ::testing::Test {
  /// With a chroot, the library allocates each path, and a failure anywhere in zoo_amulti frees one twice.
  [[nodiscard]] client connect(std::vector<auth_entry> auth = {}) const {
    client_options options{.hosts = zookeeper.connect_string() + "/app", .session_timeout = 4s};
    options.chroot = missing_chroot::create;
    options.auth = std::move(auth);
    return client::connect(std::move(options)).value();
  }

  server zookeeper = server::start({.tick_time = 200ms}).value();
};

TEST_F(libzookeeper_session, may_end_in_the_middle_of_a_transaction) {
  const char* const wanted = std::getenv("ZKR_TEST_SESSION_ENDS");
  transaction large;
  for (int i = 0; i < 3000; ++i) large.check("/");
  for (int round = 0; round < (wanted == nullptr ? 30 : std::stoi(wanted)); ++round) {
    std::vector<auth_entry> auth;
    if (round % 2 != 0) auth.push_back({"digest", "ann:secret"});
    auto zk = connect(auth);
    const auto session = zk.session().id;
    std::atomic<int> unanswered = 0;
    const auto commit = [&] {
      ++unanswered;
      zk.async_commit(large, [&](const auto&) { --unanswered; });
    };
    commit();
    if (round % 4 < 2) {
      zookeeper.expire_session(session);
    } else {
      ASSERT_TRUE(zk.exists("/"));  // so that the credentials need not wait
      zk.async_add_auth("no-such-scheme", "x", {});
    }
    for (int i = 0; i < 3; ++i) commit();
    ASSERT_TRUE(eventually([&] {
      return zk.session().id != session || zk.session().state == session_state::lost ||
             zk.session().state == session_state::closed;
    }));
    zk.close();
    ASSERT_TRUE(eventually([&] { return unanswered == 0; }));
  }
}

TEST_F(libzookeeper_session, keeps_its_watches_if_the_request_to_restore_them_is_throttled) {
  auto zk = client::connect({.hosts = zookeeper.connect_string(), .session_timeout = 4s}).value();
  ASSERT_TRUE(zk.create("/value", "old"));
  node_cache cache(zk, {.path = "/value"});
  ASSERT_TRUE(cache.start());
  const auto rule =
      zookeeper.faults().add({.at = fault_point::set_watches, .action = fault_action::throttle_request}).value();
  zookeeper.drop_connections();
  ASSERT_TRUE(zookeeper.faults().wait(rule, 1, 10s));
  ASSERT_TRUE(eventually([&] { return zk.exists("/") && cache.snapshot().state == freshness::fresh; }));
  ASSERT_TRUE(zk.set("/value", "new"));
  ASSERT_TRUE(cache.refresh());
  const auto now = cache.snapshot();
  EXPECT_EQ(now.node->data, "new");
}

}  // namespace unrecoverable_test
}  // namespace zkr::testing

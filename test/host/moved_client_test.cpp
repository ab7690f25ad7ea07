#include <gtest/gtest.h>

#include "support/eventually.hpp"
#include "support/public_objects.hpp"
#include "zkrecipes/asio.hpp"
#include "zkrecipes/recipes/lockable_mutex.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/watchdog.hpp"

namespace zkr::testing::moved_client_test {

using namespace std::chrono_literals;

struct moved_client : ::testing::Test {
  /// `make` moves its argument into an object, and `use` works with that object.
  template <typename Make, typename Use>
  void expect_owned(const std::string& name, Make make, Use use) {
    SCOPED_TRACE(name);
    auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
    const operations borrowed = zk;
    {
      const auto owner = make(zk);
      zk = {};
      use(owner);
      EXPECT_EQ(borrowed.session().state, session_state::connected);
    }
    EXPECT_TRUE(eventually([&] { return zookeeper.sessions().empty(); }));
  }

  const server zookeeper = server::start({}).value();
};

TEST_F(moved_client, stays_open_exactly_as_long_as_any_object_that_took_it) {
  const auto operate = [](const used_object& owner) { EXPECT_TRUE(owner.block({.timeout = 10s * time_factor()})); };
  for (const auto& kind : public_objects()) {
    expect_owned(
        kind.name, [&](client& zk) { return kind.make_owner(std::move(zk), 1); }, operate);
  }

  const auto keep = [](const auto& /*owner*/) {};
  expect_owned(
      "watchdog", [](client& zk) { return watchdog(std::move(zk), 1h, watchdog_scope::always); }, keep);
  expect_owned(
      "lockable_mutex", [](client& zk) { return lockable_mutex(std::move(zk), {.path = "/m"}, [] {}); }, keep);
  expect_owned(
      "async_stream", [](client& zk) { return async_stream<node_change>(std::move(zk)); }, keep);
  expect_owned(
      "async_operations", [](client& zk) { return zkr::async(std::move(zk)); }, keep);
}

}  // namespace zkr::testing::moved_client_test

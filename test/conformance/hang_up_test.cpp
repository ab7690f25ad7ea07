#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/server.hpp"

// A server that the client does not recognize, and that closes the connection instead of rejecting a request.
namespace zkr::testing::hang_ups {
namespace {

using namespace std::chrono_literals;

struct hanging_up_server : ::testing::Test {
  server bundled = server::start().value();
  client zk = client::connect({.hosts = bundled.connect_string(), .transport = client_transport::native}).value();

  hanging_up_server() {
    for (const auto* path : {"/t", "/t/a", "/t/b", "/t/c"}) EXPECT_TRUE(zk.create(path));
  }
  void hang_up(fault_point at, std::uint64_t times) const {
    ASSERT_TRUE(bundled.faults().add({.at = at, .action = fault_action::close_before, .times = times}));
  }
  /// Starts a cache, and checks that it follows a change.
  void use_a_cache(const std::string& data) {
    tree_cache cache(zk, {.path = "/t"});
    ASSERT_TRUE(cache.start({.timeout = 30s}));
    ASSERT_TRUE(zk.set("/t/b", data));
    EXPECT_TRUE(eventually([&] { return std::shared_ptr(cache.snapshot())->find("/t/b")->node->data == data; }));
  }
};

TEST_F(hanging_up_server, only_the_first_cache_costs_connections) {
  hang_up(fault_point::add_watch, fault_rule::always);
  hang_up(fault_point::multi_read, fault_rule::always);
  use_a_cache("first");
  const auto connections = zk.session().connection;
  EXPECT_LE(connections, 7U) << "each of the two types takes one suspicion and two tests";
  for (int i = 0; i < 5; ++i) use_a_cache(std::to_string(i));
  EXPECT_EQ(zk.session().connection, connections);
}

TEST_F(hanging_up_server, is_not_inferred_from_two_lost_connections) {
  hang_up(fault_point::add_watch, 2);
  use_a_cache("first");
  const auto rule = bundled.faults().add(
      {.at = fault_point::add_watch, .action = fault_action::delay_reply, .delay = std::chrono::milliseconds(1)});
  ASSERT_TRUE(rule);
  use_a_cache("second");
  EXPECT_EQ(bundled.faults().rules().back().fired, 1U) << "the client still uses addWatch";
}

}  // namespace
}  // namespace zkr::testing::hang_ups

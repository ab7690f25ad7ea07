#include <gtest/gtest.h>

#include "support/eventually.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/server.hpp"

// A holder leaves a server that does not answer its heartbeats. One server under two addresses stands for two of an
// ensemble; its fault is that of one connection.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

constexpr duration T = 6s;
constexpr auto tick = 300ms;

struct stalled_server : ::testing::Test {
  server zookeeper = server::start({.address = "0.0.0.0", .tick_time = tick}).value();
  const std::string port = ":" + std::to_string(zookeeper.port());

  client connect(const std::string& hosts) {
    return client::connect({.hosts = hosts, .session_timeout = T, .tick_time = tick}, {.timeout = 30s}).value();
  }
  /// The next heartbeat but one is never answered. @return how long the client stays after it.
  duration stay_of(const client& zk) {
    const auto stall =
        zookeeper.faults()
            .add({.at = fault_point::multi, .action = fault_action::delay_request, .skip = 1, .delay = 1h})
            .value();
    EXPECT_TRUE(zookeeper.faults().wait(stall, 1, 20s));
    const auto stalled = boot_clock::now();
    EXPECT_TRUE(eventually([&] { return zk.session().connection >= 2; }));
    return boot_clock::now() - stalled;
  }
};

TEST_F(stalled_server, is_left_for_another_and_the_lock_is_held_throughout) {
  client zk = connect("127.0.0.1" + port + ",127.0.0.2" + port);
  const auto session = zk.session();
  mutex own(zk, {.path = "/lock"});
  const auto lock = own.acquire().value();
  const auto lost = lock.lost();
  EXPECT_LT(stay_of(zk), T / 2);
  EXPECT_TRUE(eventually([&] { return zk.commit(transaction{}.only_while(lock).check("/")).has_value(); }));
  EXPECT_FALSE(lost.stop_requested());
  EXPECT_EQ(zk.session().id, session.id);
  EXPECT_EQ(zk.session().generation, session.generation);
}

TEST_F(stalled_server, is_left_behind_a_single_address_too) {
  client zk = connect("127.0.0.1" + port);
  mutex own(zk, {.path = "/lock"});
  const auto lock = own.acquire().value();
  EXPECT_LT(stay_of(zk), T / 2);
  EXPECT_TRUE(eventually([&] { return zk.commit(transaction{}.only_while(lock).check("/")).has_value(); }));
}

}  // namespace
}  // namespace zkr::testing

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "unit/transport/scripted_server.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/server.hpp"

// The client draws no lasting conclusion from a server's passing trouble. These tests run with either transport.
namespace zkr::testing {
namespace busy_server_test {

using namespace std::chrono_literals;

struct busy_server : ::testing::Test {
  fault_id inject(const fault_rule& rule) const { return zookeeper.faults().add(rule).value(); }

  server zookeeper = server::start({.tick_time = 2s}).value();
};

TEST_F(busy_server, one_throttled_request_does_not_fail_connect) {
  for (std::uint64_t skip = 0; skip < 4; ++skip) {
    SCOPED_TRACE(skip);
    const auto rule = inject({.action = fault_action::throttle_request, .skip = skip});
    const auto chroot = "/app" + std::to_string(skip) + "/x";
    EXPECT_EQ(
        code_of(client::connect({.hosts = zookeeper.connect_string() + chroot, .chroot = missing_chroot::create})),
        errc::ok);
    EXPECT_TRUE(zookeeper.faults().wait(rule, 1, 0ms));
  }
}

TEST_F(busy_server, connect_fails_in_time_if_the_server_throttles_everything) {
  inject({.action = fault_action::throttle_request, .times = fault_rule::always});
  EXPECT_THAT(code_of(client::connect({.hosts = zookeeper.connect_string()}, {.timeout = 500ms})),
              ::testing::AnyOf(errc::throttled, errc::timed_out));
}

TEST_F(busy_server, dropped_connections_do_not_disable_a_request_that_the_server_has_answered) {
  auto zk = client::connect({.hosts = zookeeper.connect_string(), .session_timeout = 4s}).value();
  ASSERT_TRUE(zk.create("/first"));
  inject({.at = fault_point::create, .action = fault_action::close_before, .times = 6});
  auto made = zk.create("/second");
  while (code_of(made) == errc::connection_loss) made = zk.create("/second");
  ASSERT_EQ(code_of(made), errc::ok);
  EXPECT_NE(made->stat.ctime, stat_t{}.ctime) << "only create2 returns the time";
}

TEST_F(busy_server, a_rejection_by_keeper_is_not_taken_for_a_session) {
  transport::scripted_server keeper(
      {.handshake = [](auto&, const wire::connect_request& asked) -> std::optional<wire::connect_reply> {
         return wire::connect_reply{42, asked.timeout_ms, -1, transport::scripted_server::password, std::nullopt};
       },
       .request = [](auto& on, const wire::decoded_request&) { on.cut(); }});
  auto zk = client::connect({.hosts = keeper.address(),
                             .session_timeout = 4s,
                             .handshake_timeout = 200ms * time_factor(),
                             .start = start_mode::background,
                             .on_session_loss = session_loss::stay_closed})
                .value();
  ASSERT_TRUE(eventually([&] { return keeper.connections() > 1 || zk.session().id != 0; }));
  ASSERT_EQ(zk.session().id, 0);
  ASSERT_TRUE(zk.set_servers(zookeeper.connect_string()));
  EXPECT_TRUE(zk.create("/a"));
}

TEST_F(busy_server, a_restore_does_not_make_a_contender_wait_behind_itself) {
  auto zk = client::connect({.hosts = zookeeper.connect_string() + "/app", .chroot = missing_chroot::create}).value();
  for (const int locks : {1, 20}) {  // with many, the client asks for getEphemerals, which libzookeeper lacks
    for (int i = 1; i < locks; ++i) ASSERT_TRUE(mutex(zk, {.path = "/other" + std::to_string(i)}).acquire());
    mutex lock(zk, {.path = "/lock"});
    auto held = lock.acquire().value();
    const auto backup = zookeeper.snapshot();
    ASSERT_TRUE(held.release({}));
    ASSERT_TRUE(zookeeper.restore(backup, restore_wait::none));
    EXPECT_TRUE(lock.acquire({.timeout = 5s * time_factor()}));
    EXPECT_EQ(zk.session().generation, 1U);
  }
}

}  // namespace busy_server_test
}  // namespace zkr::testing

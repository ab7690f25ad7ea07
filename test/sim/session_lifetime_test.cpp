#include <gtest/gtest.h>

#include <optional>

#include "sim/wait_for.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Every handshake renews the session that it names. A client that cannot use its session must still let it end.
namespace zkr::testing {
namespace session_lifetime_test {

using namespace std::chrono_literals;

constexpr duration timeout = 4s;
constexpr duration tick = 500ms;

/// A client that logs in, on one server or on three, and has the ephemeral znode /mine.
struct session_lifetime : ::testing::TestWithParam<std::size_t> {
  session_lifetime() {
    zk = process.connect(options).value();
    EXPECT_TRUE(wait_for<created>(
        world, [&](auto done) { zk.async_create("/mine", "", {.mode = create_mode::ephemeral}, std::move(done)); }));
    first = zk.session().id;
  }

  bool ends_within(duration limit) {
    return world.run_until([&] { return !world.has_session(first); }, limit);
  }
  bool connects() {
    return world.run_until([&] { return zk.session().state == session_state::connected; }, timeout);
  }
  bool is_given_up() {
    return world.run_until([&] { return zk.session().generation > 1; });
  }
  void kill_servers() {
    for (std::size_t i = 0; i < world.server_count(); ++i) world.kill_server(i);
  }
  void start_servers() {
    for (std::size_t i = 0; i < world.server_count(); ++i) world.start_server(i);
    ASSERT_TRUE(world.run_until([&] { return world.leader().has_value(); }));
  }
  /// Replaces the process with one that is to resume its session.
  void restart_with_ticket() {
    options.resume = zk.ticket().value();
    process.restart();
  }

  const login_options alice{.user = "alice", .password = "secret"};
  client_options options{.session_timeout = timeout, .login = alice};
  simulation world{{.servers = GetParam(), .tick_time = tick, .users = {alice}}};
  simulation::process& process = world.add_process();
  client zk;
  std::int64_t first = 0;
};

TEST_P(session_lifetime, a_client_without_replies_closes_the_session_that_it_gives_up) {
  world.drop_replies(process, true);
  ASSERT_TRUE(is_given_up());
  // Between two attempts to reconnect, it has no connection for the request.
  EXPECT_TRUE(ends_within(GetParam() == 1 ? tick : timeout + tick));
  world.drop_replies(process, false);
  EXPECT_TRUE(connects());
}

TEST_P(session_lifetime, a_client_without_replies_does_not_renew_a_session_that_it_has_given_up) {
  kill_servers();
  ASSERT_TRUE(is_given_up());
  world.drop_replies(process, true);
  start_servers();
  EXPECT_TRUE(ends_within(timeout + 2 * tick));
}

TEST_P(session_lifetime, a_session_whose_first_login_was_interrupted_is_not_taken_for_that_of_a_ticket) {
  world.fail_logins(process, login_failure::interrupted);
  zk = process.connect(options).value();
  world.run_for(tick);
  world.fail_logins(process, login_failure::none);
  ASSERT_TRUE(connects());
  EXPECT_FALSE(zk.session().resumed);
}

TEST_P(session_lifetime, a_client_that_cannot_log_in_closes_the_session_that_it_gives_up) {
  for (const auto how : {login_failure::interrupted, login_failure::rejected}) {
    first = zk.session().id;
    world.fail_logins(process, how);
    world.drop_connections(process);
    EXPECT_TRUE(ends_within(timeout * 4 / 3 + tick));
    world.fail_logins(process, login_failure::none);
    ASSERT_TRUE(connects());
    EXPECT_NE(zk.session().id, first);
  }
}

TEST_P(session_lifetime, a_client_that_gets_only_handshake_responses_gives_its_session_up) {
  options.login.reset();
  zk = process.connect(options).value();
  ASSERT_TRUE(connects());
  first = zk.session().id;
  const auto began = world.now();
  while (world.has_session(first) && world.now() < began + 10 * timeout) {
    zk.async_exists("/", nullptr);
    world.drop_replies(process, true);
    ASSERT_TRUE(world.run_until([&] { return zk.session().state != session_state::connected; }));
    world.drop_replies(process, false);
    ASSERT_TRUE(connects());
  }
  EXPECT_LT(world.now() - began, 2 * timeout + tick);
}

TEST_P(session_lifetime, an_idle_client_keeps_its_session_through_many_short_connections) {
  for (int i = 0; i < 12; ++i) {
    world.drop_connections(process);
    world.run_for(timeout / 2);
  }
  EXPECT_EQ(zk.session().id, first);
}

TEST_P(session_lifetime, a_successor_without_replies_does_not_keep_the_session_that_it_is_to_resume) {
  restart_with_ticket();
  world.drop_replies(process, true);
  zk = process.connect(options).value();
  EXPECT_TRUE(ends_within(timeout * 3 / 2 + 2 * tick));
  world.drop_replies(process, false);
  EXPECT_TRUE(connects());
  EXPECT_FALSE(zk.session().resumed);
}

TEST_P(session_lifetime, a_successor_that_cannot_log_in_does_not_keep_the_session_that_it_is_to_resume) {
  restart_with_ticket();
  world.fail_logins(process, login_failure::interrupted);
  zk = process.connect(options).value();
  EXPECT_TRUE(ends_within(timeout * 3 / 2 + 2 * tick));
}

TEST_P(session_lifetime, a_successor_resumes_the_session_after_a_long_outage) {
  restart_with_ticket();
  kill_servers();
  zk = process.connect(options).value();
  world.run_for(10 * timeout);
  start_servers();
  ASSERT_TRUE(connects());
  EXPECT_EQ(zk.session().id, first);
  EXPECT_EQ(zk.session().generation, 1U);
  EXPECT_TRUE(world.find("/mine"));
}

TEST_P(session_lifetime, a_session_is_closed_after_a_long_outage_that_is_interrupted_briefly) {
  kill_servers();
  world.run_for(10 * timeout);
  start_servers();
  ASSERT_TRUE(world.run_until([&] { return world.has_session(first + 1) || process.server().has_value(); }));
  kill_servers();
  world.run_for(10 * timeout);
  start_servers();
  ASSERT_TRUE(connects());
  EXPECT_FALSE(world.has_session(first));
}

INSTANTIATE_TEST_SUITE_P(servers, session_lifetime, ::testing::Values(1U, 3U), ::testing::PrintToStringParamName());

}  // namespace session_lifetime_test
}  // namespace zkr::testing

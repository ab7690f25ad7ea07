#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/recipes/mutex.hpp"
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
  client_options options{.session_timeout = timeout, .login = alice, .default_acl = open_acl()};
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

// ---- closing without a connection ----

struct closing_client {
  explicit closing_client(std::size_t servers, std::uint64_t seed = 1, const client_options& options = {})
      : world({.seed = seed,
               .servers = servers,
               .tick_time = 2s,
               .users = options.login ? std::vector{*options.login} : std::vector<login_options>()}),
        zk(process.connect(options).value()) {
    EXPECT_TRUE(world.run_until([&] { return zk.session().state == session_state::connected; }));
    session = zk.session().id;
  }

  held_lock acquire() {
    return wait_for<held_lock>(world, [&](auto done) { mutex(zk, {.path = "/lock"}).async_acquire(std::move(done)); })
        .value();
  }
  void refuse(bool on) {
    for (std::size_t i = 0; i < world.server_count(); ++i) process.refuse(i, on);
  }
  void begin_outage() {
    refuse(true);
    world.drop_connections(process);
  }
  void begin_close() {
    zk.async_close([this, began = world.now()](const result<void>& how) { took = how ? world.now() - began : 1h; });
  }
  duration time_to_close() {
    EXPECT_TRUE(world.run_until([&] { return took.has_value(); }));
    return took.value_or(1h);
  }

  simulation world;
  simulation::process& process = world.add_process();
  client zk;
  std::int64_t session = 0;
  std::optional<duration> took;
};

TEST(close_during_an_outage, frees_the_lock_if_a_server_returns_in_time) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    for (const duration outage : {300ms, 800ms, 1200ms}) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", " + std::to_string(outage / 1ms) + " ms");
      closing_client at(seed % 2 == 0 ? 1 : 3, seed, {.session_timeout = seed % 3 == 0 ? 40s : 20s});
      auto lock = at.acquire();
      at.begin_outage();
      const auto before = outage * static_cast<int>(seed % 5) / 5;  // With 0, the client has not noticed the outage.
      at.world.run_for(before);
      if (seed % 7 < 3) lock = {};
      at.begin_close();
      EXPECT_FALSE(lock.held());
      at.world.run_for(outage - before);
      at.refuse(false);
      EXPECT_LE(at.time_to_close(), 2s);
      EXPECT_FALSE(at.world.has_session(at.session));
    }
  }
}

TEST(close_during_an_outage, frees_the_lock_although_the_login_fails) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    for (const auto how : {login_failure::none, login_failure::interrupted, login_failure::rejected}) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", failure " + std::to_string(static_cast<int>(how)));
      closing_client at(seed % 2 == 0 ? 1 : 3, seed,
                        {.login = login_options{"alice", "secret"}, .default_acl = open_acl()});
      const auto lock = at.acquire();
      at.begin_outage();
      at.world.fail_logins(at.process, how);
      at.world.run_for(100ms);
      at.begin_close();
      at.world.run_for(200ms);
      at.refuse(false);
      EXPECT_LE(at.time_to_close(), 2s);
      EXPECT_FALSE(at.world.has_session(at.session));
    }
  }
}

TEST(close_during_an_outage, frees_the_lock_while_the_servers_elect_a_leader) {
  int quick_elections = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    closing_client at(3, seed);
    const auto lock = at.acquire();
    at.world.kill_server(at.world.leader().value());
    at.world.run_for(static_cast<int>(seed - 1) * 1ms);
    at.begin_close();
    const auto is_serving = [&] { return at.world.leader() && at.world.serves(*at.world.leader()); };
    const bool is_quick = at.world.run_until(is_serving, 1200ms);  // A few simulated elections take many seconds.
    quick_elections += is_quick ? 1 : 0;
    EXPECT_LE(at.time_to_close(), 2s);
    EXPECT_FALSE(is_quick && at.world.has_session(at.session)) << seed;
  }
  EXPECT_GE(quick_elections, 15);
}

TEST(close_during_an_outage, does_not_wait_if_the_session_has_no_znode) {
  closing_client at(3);
  (void)at.acquire();
  at.world.run_for(1s);
  at.begin_outage();
  at.world.run_for(100ms);
  at.begin_close();
  EXPECT_LT(at.time_to_close(), 1ms);
}

TEST(close_at_a_stalled_server, frees_the_lock_through_another_server) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    closing_client at(3, seed);
    const auto own = seed % 3;
    for (std::size_t i = 0; i < 3; ++i) at.process.refuse(i, i != own);
    at.world.drop_connections(at.process);
    auto lock = at.acquire();
    at.refuse(false);
    const auto accepted_work = seed % 2 == 0 ? recipes::keep_open(at.zk) : nullptr;
    at.process.cut(own);
    if (seed % 4 < 2) lock = {};
    at.begin_close();
    EXPECT_LE(at.time_to_close(), seed % 2 == 0 ? 1600ms : 600ms);
    EXPECT_FALSE(at.world.has_session(at.session));
  }
}

TEST(close_on_a_slow_link, ends_the_session_and_reports_no_failure) {
  simulation world({.least_latency = 350ms, .most_latency = 350ms});
  auto zk = world.add_process().connect().value();
  ASSERT_TRUE(wait_for<created>(
      world, [&](auto done) { zk.async_create("/mine", "", {.mode = create_mode::ephemeral}, std::move(done)); }));
  ::testing::internal::CaptureStderr();
  EXPECT_TRUE(wait_for<void>(world, [&](auto done) { zk.async_close(std::move(done)); }));
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
  EXPECT_TRUE(world.nodes("/mine").empty());
}

TEST(close_during_an_outage, ends_within_close_timeout) {
  for (const duration limit : {100ms, 2000ms, 8000ms}) {
    for (const bool is_silent : {false, true}) {
      closing_client at(3, 1, {.close_timeout = limit});
      const auto lock = at.acquire();
      at.begin_outage();
      at.world.run_for(100ms);
      if (is_silent) at.process.cut();
      at.refuse(!is_silent);
      at.begin_close();
      EXPECT_EQ(at.time_to_close(), limit * 3 / 4);
    }
  }
}

}  // namespace session_lifetime_test
}  // namespace zkr::testing

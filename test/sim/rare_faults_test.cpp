#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/wait_for.hpp"

// The simulation's restores, failing logins, dropped replies, throttled requests and version jumps.
namespace zkr::testing::rare_faults_test {
namespace {

using ::testing::ElementsAre;
using namespace std::chrono_literals;

/// The parameter is the number of servers.
class rare_faults : public ::testing::TestWithParam<std::size_t> {
 public:
  client connect(simulation::process& in) {
    auto made =
        in.connect({.session_timeout = 4s, .login = login_options{"alice", "secret"}, .default_acl = open_acl()})
            .value();
    EXPECT_TRUE(world.run_until([&] { return made.session().state == session_state::connected; }));
    return made;
  }
  result<created> create(client& by, const std::string& path, create_mode mode = create_mode::persistent) {
    return wait_for<created>(world, [&](auto done) { by.async_create(path, "x", {.mode = mode}, std::move(done)); });
  }
  bool reaches(session_state state) {
    return world.run_until([&] { return zk.session().state == state; }, 10s);
  }

  simulation world{{.servers = GetParam(), .users = {{"alice", "secret"}}, .super_user = "super:word"}};
  simulation::process& process = world.add_process();
  client zk = connect(process);
};

TEST_P(rare_faults, a_restore_revives_old_znodes_and_ends_younger_sessions) {
  const auto old = create(zk, "/n-old", create_mode::ephemeral).value();
  const auto snapshot = world.take_snapshot();
  ASSERT_TRUE(wait_for<void>(world, [&](auto done) { zk.async_remove("/n-old", any_version, std::move(done)); }));
  auto young = connect(world.add_process());
  const auto forgotten = create(young, "/n-young").value();

  for (int round = 0; round < 2; ++round) {
    world.restore_snapshot(snapshot);
    EXPECT_THAT(world.nodes("/n-"), ElementsAre("/n-old"));
    world.run_for(10s);
    EXPECT_EQ(zk.session().generation, 1U);
    EXPECT_GT(young.session().generation, 1U);
    EXPECT_EQ(world.find("/n-old").value().stat, old.stat);
    EXPECT_GT(create(zk, "/n-new").value().stat.czxid, forgotten.stat.czxid);
  }
}

TEST_P(rare_faults, a_restored_session_without_a_client_expires) {
  ASSERT_TRUE(create(zk, "/n", create_mode::ephemeral));
  const auto snapshot = world.take_snapshot();
  process.crash();
  world.run_for(6s);
  ASSERT_FALSE(world.find("/n"));
  world.restore_snapshot(snapshot);
  world.run_for(3s);
  EXPECT_TRUE(world.find("/n"));
  world.run_for(3s);
  EXPECT_FALSE(world.find("/n"));
}

TEST_P(rare_faults, an_interrupted_login_delays_the_reconnect) {
  world.fail_logins(process, login_failure::interrupted);
  world.drop_connections(process);
  world.run_for(2s);
  EXPECT_EQ(zk.session().state, session_state::suspended);
  world.fail_logins(process, login_failure::none);
  EXPECT_TRUE(reaches(session_state::connected));
  EXPECT_EQ(zk.session().generation, 1U);
}

TEST_P(rare_faults, a_rejected_login_ends_the_client) {
  world.fail_logins(process, login_failure::rejected);
  world.drop_connections(process);
  EXPECT_TRUE(world.run_until([&] { return zk.session().cause == errc::auth_failed; }, 10s));
}

TEST_P(rare_faults, requests_are_applied_while_replies_are_dropped) {
  world.drop_replies(process, true);
  std::optional<result<created>> answer;
  zk.async_create("/n", "", {}, [&](result<created> got) { answer.emplace(std::move(got)); });
  world.run_for(100ms);
  EXPECT_TRUE(world.find("/n"));
  world.drop_replies(process, false);
  ASSERT_TRUE(world.run_until([&] { return answer.has_value(); }));
  EXPECT_EQ(answer->error().code(), errc::connection_loss);
  EXPECT_TRUE(create(zk, "/next"));
}

TEST_P(rare_faults, only_the_chosen_requests_are_throttled) {
  world.throttle_requests(process, 2, 1);
  EXPECT_TRUE(create(zk, "/n-1"));
  EXPECT_EQ(create(zk, "/n-2").error().code(), errc::throttled);
  EXPECT_EQ(create(zk, "/n-3").error().code(), errc::throttled);
  EXPECT_TRUE(create(zk, "/n-4"));
  EXPECT_THAT(world.nodes("/n-"), ElementsAre("/n-1", "/n-4"));
}

TEST_P(rare_faults, a_version_passes_through_minus_one) {
  EXPECT_FALSE(world.set_version("/n", -2));
  ASSERT_TRUE(create(zk, "/n"));
  ASSERT_TRUE(world.set_version("/n", -2));
  world.run_for(100ms);
  EXPECT_EQ(world.find("/n").value().data, "x");
  EXPECT_EQ(wait_for<stat_t>(world, [&](auto done) { zk.async_set("/n", "y", -2, std::move(done)); }).value().version,
            -1);
}

TEST_P(rare_faults, only_the_super_user_passes_every_acl) {
  const create_options read_only{.acl = {{perms::read, "world", "anyone"}}};
  ASSERT_TRUE(wait_for<created>(world, [&](auto done) { zk.async_create("/n", "", read_only, std::move(done)); }));
  EXPECT_EQ(create(zk, "/n/child").error().code(), errc::no_auth);
  auto super = world.add_process().connect({.auth = {{"digest", "super:word"}}, .default_acl = open_acl()}).value();
  const auto made = create(super, "/n/child");
  EXPECT_EQ(made.value().stat.czxid, world.last_zxid());
}

INSTANTIATE_TEST_SUITE_P(Servers, rare_faults, ::testing::Values(1, 3));

}  // namespace
}  // namespace zkr::testing::rare_faults_test

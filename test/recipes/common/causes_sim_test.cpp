#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/one_client.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// What a holder learns from its grant: why it ends, how much time is left, and its epoch.
namespace zkr::testing::causes {
namespace {

using namespace std::chrono_literals;

/// Collects the causes in the reports of lost terms.
struct loss_reports final : observer {
  std::vector<std::string> causes;
  void on_background_error(const error& problem) override {
    const std::string start = "the term is lost or at risk; cause: ";
    if (problem.code() == errc::ownership_lost && problem.detail().starts_with(start))
      causes.push_back(problem.detail().substr(start.size()));
  }
};

struct grant_causes : ::testing::Test {
  std::shared_ptr<loss_reports> reports = std::make_shared<loss_reports>();
  simulation world{{.tick_time = 1s, .users = {{"bob", "secret"}}}};
  simulation::process& process = world.add_process();
  client zk = process
                  .connect({.session_timeout = 10s,
                            .login = login_options{"bob", "secret"},
                            .observer = reports,
                            .default_acl = open_acl()})
                  .value();
  client other = world.add_process().connect().value();
  std::stop_source stop;
  leadership lead;

  template <typename Election>
  leadership win(Election election) {
    return wait_for<leadership>(world, [&](auto done) { election.async_campaign(std::move(done)); }).value();
  }
  /// Starts a term of `run`, whose grant derives from that of the campaign.
  template <typename Election>
  void run(Election election, time_limit timeout = std::nullopt) {
    election.async_run([this](leadership won) { lead = std::move(won); }, {},
                       {.timeout = timeout, .stop = stop.get_token()});
    ASSERT_TRUE(world.run_until([&] { return lead.held(); }));
    EXPECT_EQ(lead.cause(), grant_cause::none);
  }
  void run() { run(leader_election(zk, {.path = "/e"})); }
  /// Returns the cause that a callback of the token sees.
  grant_cause cause_at(const std::stop_token& token) {
    auto seen = grant_cause::none;
    const std::stop_callback note(token, [&] { seen = lead.cause(); });
    EXPECT_TRUE(world.run_until([&] { return token.stop_requested(); }));
    return seen;
  }
  void expect_warning_then_loss(grant_cause why) {
    EXPECT_EQ(cause_at(lead.at_risk()), why);
    EXPECT_TRUE(lead.held());
    EXPECT_EQ(cause_at(lead.lost()), why);
  }
  void hand_off() {
    leader_election successor(other, {.path = "/e", .id = "b", .priority = 0});
    successor.async_campaign({});
    world.run_for(1s);
    successor.async_hand_off("b", {});
  }
  void delete_znode() { other.async_remove(lead.path(), any_version, {}); }
  ~grant_causes() override { stop.request_stop(); }
};

TEST_F(grant_causes, a_healthy_or_empty_grant_has_none) {
  EXPECT_EQ(lead.cause(), grant_cause::none);
  run();
  EXPECT_FALSE(world.run_until([&] { return lead.cause() != grant_cause::none; }));
}

TEST_F(grant_causes, a_partition_is_blamed_on_the_server) {
  run();
  process.cut();
  expect_warning_then_loss(grant_cause::server);
  process.heal();
  world.run_for(30s);
  EXPECT_EQ(lead.cause(), grant_cause::server) << "the expiry of the session comes later";
}

TEST_F(grant_causes, a_pause_is_known_before_the_client_has_run_again) {
  run();
  process.pause();
  world.run_for(30s);
  EXPECT_EQ(lead.cause(), grant_cause::paused);
  process.resume();
}

TEST_F(grant_causes, a_pause_is_known_after_the_client_has_run_again) {
  run();
  process.pause();
  world.run_for(30s);
  process.resume();
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::paused);
}

TEST_F(grant_causes, a_pause_that_ends_just_before_the_warning_explains_it) {
  run();
  const auto end = lead.valid_until();
  process.pause();
  process.cut();
  world.run_for(end - 1100ms - world.now());
  process.resume();
  EXPECT_EQ(cause_at(lead.at_risk()), grant_cause::paused);
}

TEST_F(grant_causes, an_earlier_pause_does_not_explain_a_partition) {
  run();
  process.pause();
  world.run_for(4s);
  process.resume();
  world.run_for(20s);
  ASSERT_EQ(lead.cause(), grant_cause::none);
  process.cut();
  expect_warning_then_loss(grant_cause::server);
}

TEST_F(grant_causes, a_deleted_znode_is_taken_away) {
  run();
  delete_znode();
  EXPECT_EQ(cause_at(lead.at_risk()), grant_cause::taken_away);
}

TEST_F(grant_causes, a_deleted_claim_is_taken_away) {
  run(claim_election(zk, {.path = "/e"}));
  delete_znode();
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::taken_away);
}

TEST_F(grant_causes, a_session_that_ends_early_is_taken_away) {
  run();
  world.expire_sessions(process);
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::taken_away);
}

TEST_F(grant_causes, an_expired_watchdog_is_a_health_check) {
  run(leader_election(zk, {.path = "/e", .health = watchdog(zk, 3s, watchdog_scope::always)}));
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::health_check);
}

TEST_F(grant_causes, a_handoff_is_known_from_the_warning_on) {
  run(leader_election(zk, {.path = "/e", .priority = 0, .handoff_grace = 2s}));
  hand_off();
  expect_warning_then_loss(grant_cause::handoff);
}

TEST_F(grant_causes, a_low_lease_replaces_the_warning_of_a_handoff) {
  run(leader_election(zk, {.path = "/e", .priority = 0, .handoff_grace = 1min}));
  hand_off();
  ASSERT_EQ(cause_at(lead.at_risk()), grant_cause::handoff);
  process.cut();
  EXPECT_TRUE(world.run_until([&] { return lead.cause() == grant_cause::server; }) && lead.held());
}

TEST_F(grant_causes, a_loss_replaces_a_warning) {
  run(claim_election(zk, {.path = "/e", .stop_grace = 1min}));
  stop.request_stop();
  ASSERT_EQ(cause_at(lead.at_risk()), grant_cause::signal);
  delete_znode();
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::taken_away);
}

TEST_F(grant_causes, a_release_or_a_close_is_finished) {
  lead = win(leader_election(zk, {.path = "/e"}));
  ASSERT_TRUE(lead.release());
  world.run_for(1s);
  EXPECT_EQ(lead.cause(), grant_cause::finished);
  lead = win(leader_election(zk, {.path = "/e"}));
  zk.async_close({});
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::finished);
}

TEST_F(grant_causes, a_release_keeps_the_cause_of_a_warning) {
  run();
  stop.request_stop();
  ASSERT_EQ(cause_at(lead.at_risk()), grant_cause::signal);
  ASSERT_TRUE(lead.release());
  EXPECT_EQ(lead.cause(), grant_cause::signal);
}

TEST_F(grant_causes, a_stop_is_a_signal_and_limits_the_remaining_time_at_once) {
  run(leader_election(zk, {.path = "/e", .stop_grace = 1s}));
  ASSERT_GT(lead.remaining(), 3s);
  stop.request_stop();
  EXPECT_EQ(lead.remaining(), 1s);
  const auto promised = lead.valid_until();
  expect_warning_then_loss(grant_cause::signal);
  EXPECT_EQ(world.now(), promised);
}

TEST_F(grant_causes, a_timeout_is_a_time_limit_and_limits_the_remaining_time_in_advance) {
  const auto end = world.now() + 3s;
  run(leader_election(zk, {.path = "/e", .stop_grace = 1s}), 2s);
  EXPECT_EQ(lead.valid_until(), end);
  ASSERT_EQ(cause_at(lead.at_risk()), grant_cause::time_limit);
  world.run_for(500ms);
  stop.request_stop();
  EXPECT_EQ(lead.valid_until(), end) << "a stop does not begin another grace period";
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::time_limit);
  EXPECT_EQ(world.now(), end);
}

TEST_F(grant_causes, a_task_is_finished_or_reaches_its_time_limit) {
  work_queue queue(zk, {.path = "/q", .task_time_limit = 3s});
  const auto next = [&] {
    EXPECT_TRUE(wait_for<std::int64_t>(world, [&](auto done) { queue.async_put("", std::move(done)); }));
    return wait_for<claimed_task>(world, [&](auto done) { queue.async_take(std::move(done)); }).value();
  };
  auto quick = next();
  ASSERT_TRUE(wait_for<void>(world, [&](auto done) { quick.async_finish({}, std::move(done)); }));
  EXPECT_EQ(quick.cause(), grant_cause::finished);
  const auto slow = next();
  world.run_for(4s);
  EXPECT_EQ(slow.cause(), grant_cause::time_limit);
}

TEST_F(grant_causes, a_rejected_login_is_an_error) {
  run();
  world.fail_logins(process, login_failure::rejected);
  world.drop_connections(process);
  EXPECT_EQ(cause_at(lead.lost()), grant_cause::error);
}

using lost_terms = grant_causes;
using ::testing::ElementsAre;

TEST_F(lost_terms, are_reported_once_each_even_if_they_are_never_released) {
  run();
  process.cut();
  world.run_for(30s);
  EXPECT_THAT(reports->causes, ElementsAre("server"));
  process.heal();
  lead = {};
  ASSERT_TRUE(world.run_until([&] { return lead.held(); }));
  delete_znode();
  world.run_for(30s);
  EXPECT_THAT(reports->causes, ElementsAre("server", "taken_away"));
}

TEST_F(lost_terms, are_reported_if_the_holder_notices_the_end_before_any_warning) {
  const watchdog health(zk, 1min, watchdog_scope::always);
  run(claim_election(zk, {.path = "/e", .health = health}));
  health.fail();
  lead = {};
  world.run_for(30s);
  EXPECT_THAT(reports->causes, ElementsAre("health_check"));
}

TEST_F(lost_terms, are_reported_if_they_are_lost_during_a_handoff) {
  run(leader_election(zk, {.path = "/e", .handoff_grace = 1min}));
  hand_off();
  ASSERT_EQ(cause_at(lead.at_risk()), grant_cause::handoff);
  delete_znode();
  ASSERT_EQ(cause_at(lead.lost()), grant_cause::taken_away);
  lead = {};
  EXPECT_THAT(reports->causes, ElementsAre("taken_away"));
}

TEST_F(lost_terms, do_not_include_a_resignation_a_handoff_a_stop_or_a_close) {
  const auto release_and_lead_again = [&] {
    lead = {};
    return world.run_until([&] { return lead.held(); });
  };
  run(leader_election(zk, {.path = "/e", .handoff_grace = 2s}));
  ASSERT_TRUE(release_and_lead_again());
  hand_off();
  ASSERT_EQ(cause_at(lead.lost()), grant_cause::handoff);
  ASSERT_TRUE(release_and_lead_again());
  stop.request_stop();
  ASSERT_EQ(cause_at(lead.lost()), grant_cause::signal);
  lead = {};
  stop = {};
  run();
  zk.async_close({});
  ASSERT_EQ(cause_at(lead.lost()), grant_cause::finished);
  lead = {};
  EXPECT_THAT(reports->causes, ElementsAre());
}

TEST_F(lost_terms, do_not_include_those_of_the_planner_of_a_partition_group) {
  partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 1});
  partition owned;
  group.async_join({.on_assigned = [&](partition given) { owned = std::move(given); }}, {});
  ASSERT_TRUE(world.run_until([&] { return owned.held(); }));
  process.cut();
  world.run_for(30s);
  EXPECT_FALSE(owned.held());
  EXPECT_THAT(reports->causes, ElementsAre());
}

using leadership_epoch = grant_causes;

TEST_F(leadership_epoch, is_the_number_in_the_epoch_znode_and_outlasts_the_term) {
  other.async_create("/controller_epoch", "41", {}, {});
  world.run_for(1s);
  run(claim_election(zk, {.path = "/controller", .health = watchdog(zk, 1min, watchdog_scope::always)}));
  EXPECT_EQ(lead.epoch(), 42);
  delete_znode();
  EXPECT_EQ(win(claim_election(other, {.path = "/controller"})).epoch(), 43);
  EXPECT_EQ(world.find("/controller_epoch").value().data, "43");
  EXPECT_EQ(lead.epoch(), 42);
}

TEST_F(leadership_epoch, is_zero_without_a_claim) {
  EXPECT_EQ(lead.epoch(), 0);
  run();
  EXPECT_EQ(lead.epoch(), 0);
}

TEST(leadership_epoch_with_faults, is_right_whichever_request_or_reply_is_lost) {
  at_every_step<one_client>([](one_client& at, const auto& fault) {
    fault();
    claim_election election(at.zk, {.path = "/controller"});
    const auto won = at.wait<leadership>([&](auto done) { election.async_campaign(std::move(done)); }).value();
    EXPECT_EQ(std::to_string(won.epoch()), at.world.find("/controller_epoch").value().data);
  });
}

}  // namespace
}  // namespace zkr::testing::causes

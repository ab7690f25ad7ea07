#include <gtest/gtest.h>

#include "sim/subjects/subjects.hpp"
#include "testing/exploration/network/disturbances.hpp"
#include "testing/exploration/network/lagging_crowd.hpp"

// Explorations with rare events: the recipes survive them, and the checks that remain still find faults.
namespace zkr::testing::rare_events_test {
namespace {

using namespace std::chrono_literals;

class rare_events_of : public ::testing::TestWithParam<exploration_subject> {};

TEST_P(rare_events_of, every_kind_is_survived) {
  std::size_t runs = 0;
  for (const auto kind : GetParam().rare_events) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      const auto profile = server_compatibilities.at(runs++ % server_compatibilities.size());
      const auto run = play(GetParam(), draw_schedule(seed, {.compatibility = profile, .rare_events = {kind}}));
      ASSERT_FALSE(run.violated) << timeline(run);
    }
  }
  EXPECT_GT(runs, 0U);
}

TEST_P(rare_events_of, a_crowd_on_lagging_followers_is_survived) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    const auto run = play(GetParam(), with_lagging_crowd(draw_schedule(seed)));
    ASSERT_FALSE(run.violated) << timeline(run);
    EXPECT_GE(run.done[static_cast<std::size_t>(step_kind::lag_server)], 3U);
  }
}

INSTANTIATE_TEST_SUITE_P(each_recipe, rare_events_of, ::testing::ValuesIn(own_subjects()),
                         [](const auto& of) { return of.param.name; });

TEST(slow_handshakes, explain_a_later_loss_only_of_a_new_grant_on_a_server_that_closes_connections) {
  const auto explains = [](server_compatibility profile, duration delay, duration granted) {
    exploration_schedule schedule;
    schedule.world.compatibility = profile;
    disturbances faults(schedule);
    faults.add({.at = 1s, .kind = step_kind::slow_handshakes, .span = 20s, .offset = delay}, 0);
    return faults.explain_early_loss(0, granted, 10s, 11s);
  };
  EXPECT_TRUE(explains(server_compatibility::apache_3_5, 500ms, 9s));
  EXPECT_FALSE(explains(server_compatibility::apache_3_8, 500ms, 9s));
  EXPECT_FALSE(explains(server_compatibility::apache_3_5, 200ms, 9s));
  EXPECT_FALSE(explains(server_compatibility::apache_3_5, 500ms, 7s));
}

// Each of these seeds needs a safeguard that random runs reach about once in 10,000 seeds.
TEST(random_rare_events, the_rarest_sequences_are_survived) {
  const std::vector<std::pair<exploration_subject, std::uint64_t>> cases{
      {multi_lock_subject(), 205265},      {double_barrier_subject(), 206901}, {double_barrier_subject(), 209792},
      {persistent_node_subject(), 205851}, {config_store_subject(), 211041},   {config_store_subject(), 214758},
      {config_store_subject(), 212797},    {config_store_subject(), 214163},   {partition_group_subject(), 10108}};
  for (const auto& [recipe, seed] : cases) {
    const auto run = play(recipe, draw_schedule(seed, {.rare_events = recipe.rare_events}));
    EXPECT_FALSE(run.violated) << timeline(run);
  }
  const auto node = persistent_node_subject();
  const auto slow =
      play(node,
           draw_schedule(201324, {.compatibility = server_compatibility::apache_3_8, .rare_events = node.rare_events}));
  EXPECT_FALSE(slow.violated) << timeline(slow);
  const auto group = partition_group_subject();
  for (const auto seed : {200961U, 202447U}) {
    const auto run = play(group, draw_schedule(seed, {.compatibility = server_compatibility::apache_3_8,
                                                      .rare_events = group.rare_events}));
    EXPECT_FALSE(run.violated) << timeline(run);
  }
}

TEST(random_rare_events, every_kind_takes_effect_in_random_schedules) {
  for (const auto kind : all_rare_events()) {
    std::size_t done = 0;
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      done += play(claim_election_subject(), draw_schedule(seed, {.rare_events = {kind}}))
                  .done.at(static_cast<std::size_t>(kind));
    }
    EXPECT_GT(done, 0U) << to_string(kind);
  }
}

TEST(random_rare_events, a_schedule_has_only_those_that_it_asks_for) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    for (const auto& one : draw_schedule(seed, {.rare_events = {step_kind::throttle}}).steps) {
      EXPECT_TRUE(!is_rare(one.kind) || one.kind == step_kind::throttle);
    }
  }
}

std::string_view wrong_with(const exploration_subject& recipe, std::vector<step> steps,
                            const exploration_bounds& bounds = {}) {
  const auto run = play(recipe, {.contenders = 2, .steps = std::move(steps)}, bounds);
  return run.violated ? run.violated->invariant : "nothing";
}

TEST(random_rare_events, a_holder_whose_znode_was_deleted_may_overlap_only_until_its_lease_has_passed) {
  const std::vector<step> steps{{.at = 0ms, .kind = step_kind::acquire, .whom = 0},
                                {.at = 1000ms, .kind = step_kind::pause, .whom = 0, .span = 2s},
                                {.at = 1010ms, .kind = step_kind::delete_tree},
                                {.at = 1100ms, .kind = step_kind::acquire, .whom = 1}};
  EXPECT_EQ(wrong_with(mutex_subject(), steps), "nothing");
  EXPECT_EQ(wrong_with(mutex_subject(), steps, {.recovery_timeouts = 0.1}), "one holder");
}

TEST(random_rare_events, holders_whose_znodes_are_younger_than_the_deletion_never_overlap) {
  auto lax = semaphore_subject();
  lax.permits = 1;
  EXPECT_EQ(wrong_with(lax, {{.at = 0ms, .kind = step_kind::delete_tree},
                             {.at = 100ms, .kind = step_kind::acquire, .whom = 0},
                             {.at = 100ms, .kind = step_kind::acquire, .whom = 1},
                             {.at = 500ms, .kind = step_kind::release, .whom = 1}}),
            "one holder");
}

TEST(random_rare_events, a_session_that_outlives_the_limit_is_reported) {
  const std::vector<step> steps{{.at = 0ms, .kind = step_kind::acquire, .whom = 0},
                                {.at = 1s, .kind = step_kind::drop_replies, .whom = 0, .span = 3s}};
  EXPECT_EQ(wrong_with(mutex_subject(), steps), "nothing");
  EXPECT_EQ(wrong_with(mutex_subject(), steps, {.abandoned_timeouts = 0.5}), "abandoned sessions end");
}

}  // namespace
}  // namespace zkr::testing::rare_events_test

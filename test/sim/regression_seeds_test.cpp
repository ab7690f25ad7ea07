// Seeds that found a bug in a recipe, in the simulated servers or in the checks.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "sim/subjects/subjects.hpp"
#include "testing/exploration/schedule.hpp"

namespace zkr::testing {
namespace {

/// Plays the seeds on the recipe with this name, and expects that no run violates a guarantee.
void expect_seeds_pass(std::string_view name, std::initializer_list<std::uint64_t> seeds,
                       const schedule_limits& limits = {}, decltype(&draw_schedule) draw = draw_schedule) {
  const auto recipes = own_subjects();
  const auto recipe =
      std::find_if(recipes.begin(), recipes.end(), [name](const auto& one) { return one.name == name; });
  ASSERT_TRUE(recipe != recipes.end()) << "there is no recipe " << name;
  for (const auto seed : seeds) {
    const auto run = play(*recipe, draw(seed, limits));
    EXPECT_FALSE(run.violated) << name << ", seed " << seed << ": " << timeline(run);
  }
}

TEST(regression_seeds, grants_survive_changes_of_the_ensemble_leader) {
  for (const auto& recipe : grant_subjects()) {
    // At most one server may lead in each epoch.
    expect_seeds_pass(recipe.name, {4041, 6471, 12651});
    // A deposed leader answers a sync.
    expect_seeds_pass(recipe.name, {5826, 10527, 11238});
    // A leader answers a sync before it has applied its own proposals.
    expect_seeds_pass(recipe.name, {13803, 16416});
    // Servers that have lost their data reach the same zxids again, which hides a change from an observer.
    expect_seeds_pass(recipe.name, {245032});
  }
}

TEST(regression_seeds, the_write_of_a_closed_client_may_be_applied_last) {
  expect_seeds_pass("config_value", {205194});
}

/// The send window must count the bytes of earlier reads, and not take their delay for that of a slow server.
TEST(regression_seeds, a_load_that_began_before_the_acquisition_costs_no_lease) {
  expect_seeds_pass("scheduled_job", {408761}, {.rare_events = {step_kind::load}});
  expect_seeds_pass("leader_election_ranked", {409202}, {.rare_events = {step_kind::load}});
}

/// The broker replaces its older znode just as the client learns that the session has ended.
TEST(regression_seeds, a_broker_may_replace_its_own_znode) { expect_seeds_pass("broker_registry", {505445}); }

/// Keeper cannot resume a session, so a client that leaves a slow server in each session never gets its second lock.
TEST(regression_seeds, a_slow_keeper_is_not_left_for_another_server) {
  expect_seeds_pass("multi_lock", {2002449, 2004300}, {.compatibility = server_compatibility::keeper});
}

/// The checks must accept a broker that replaces its own znode as it closes, and an observer behind a server's backlog.
TEST(regression_seeds, correct_runs_on_keeper_are_not_reported) {
  expect_seeds_pass("broker_registry", {2016073}, {.compatibility = server_compatibility::keeper});
  expect_seeds_pass("claim_election", {2016027}, {.compatibility = server_compatibility::keeper});
}

/// The reply to a job's result is lost, and the next holder writes the history before the first one has read it again.
TEST(regression_seeds, a_job_result_is_found_in_a_history_that_has_changed_since) {
  expect_seeds_pass("scheduled_job", {945});
}

/// The server ends a session early, while the reply that starts its run is delayed. The checks must accept that run.
TEST(regression_seeds, an_earlier_attempt_may_start_late_outside_the_assumptions) {
  expect_seeds_pass("scheduled_job", {900015502});
}

/// Idle workers fill the rest of the queue's quota.
TEST(regression_seeds, a_dead_letter_can_be_retried_at_a_full_quota) {
  expect_seeds_pass("work_queue", {2043}, {.rare_events = work_queue_subject().rare_events});
}

/// Members that have been counted leave before `ready` is written (recipes/double_barrier/PROTOCOL.md).
TEST(regression_seeds, nobody_enters_a_double_barrier_alone) {
  expect_seeds_pass("double_barrier", {825072, 5000151, 6037390});
}

/// The removal of another cache's recursive watch displaces the cache's watch, and the server throttles its replacement.
TEST(regression_seeds, a_cache_without_its_watch_does_not_count_as_current) {
  expect_seeds_pass("node_cache", {900005666}, {.rare_events = node_cache_subject().rare_events});
}

/// The reply to a deletion is lost, the client creates the znode again, and a restore brings the first one back.
TEST(regression_seeds, a_restored_znode_is_deleted_although_its_deletion_was_never_confirmed) {
  expect_seeds_pass("persistent_node", {910001610}, {.rare_events = persistent_node_subject().rare_events});
}

/// A session expires under a lease that an observer behind a follower has renewed, which the guarantee excludes.
TEST(regression_seeds, a_lease_through_an_observer_behind_a_follower_is_outside_the_assumptions) {
  expect_seeds_pass("mutex", {940000895}, {.rare_events = {step_kind::stall_follower, step_kind::hold_write}});
}

/// A cancelled registration is applied between the next one's reads of the generation and of the broker's znode.
TEST(regression_seeds, a_broker_that_adopts_a_late_znode_has_its_generation) {
  expect_seeds_pass("broker_registry", {2101586}, {.rare_events = {step_kind::stall_follower, step_kind::hold_write}});
}

/// A candidate reads the late copy of a handoff request, while the create of the next request has lost its reply.
TEST(regression_seeds, a_late_handoff_request_is_deleted_beside_a_lost_one) {
  expect_seeds_pass("leader_election_ranked", {2111732},
                    {.operated = true, .rare_events = {step_kind::stall_follower, step_kind::hold_write}},
                    draw_long_schedule);
}

/// A producer cannot read the answer to its offer, because its login is rejected.
TEST(regression_seeds, a_put_names_a_rejected_login) {
  expect_seeds_pass("work_queue", {940000138}, {.rare_events = work_queue_subject().rare_events});
}

/// ZooKeeper 3.5 closes the connection at a new leader's first `multiRead`, and the handshake is slower than a new grant allows.
TEST(regression_seeds, a_slow_handshake_after_a_request_that_the_server_lacks_may_cost_a_new_lease) {
  expect_seeds_pass(
      "leader_election_ranked", {1960001951},
      {.operated = true, .rare_events = {step_kind::slow_handshakes, step_kind::dns_outage, step_kind::move_server}});
}

}  // namespace
}  // namespace zkr::testing

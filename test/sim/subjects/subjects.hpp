#pragma once

#include <initializer_list>
#include <vector>

#include "zkrecipes/testing/exploration_work.hpp"

namespace zkr::testing {

/// The project's own recipes, each in a file of its own.
[[nodiscard]] exploration_subject leader_election_subject();
/// The leader election with priorities, handoffs, failback, watchdogs and close_on_crash.
[[nodiscard]] exploration_subject ranked_election_subject();
/// The leader election with operators who pause, resume and hand off, and with candidates that have no key.
[[nodiscard]] exploration_subject paused_election_subject();
[[nodiscard]] exploration_subject takeover_election_subject();
[[nodiscard]] exploration_subject claim_election_subject();
[[nodiscard]] exploration_subject mutex_subject();
/// The mutex with release marks, which it otherwise uses only in long queues.
[[nodiscard]] exploration_subject mutex_long_queue_subject();
[[nodiscard]] exploration_subject shared_mutex_subject();
/// The shared mutex where every third contender becomes a reader by being a writer first.
[[nodiscard]] exploration_subject shared_mutex_downgrade_subject();
[[nodiscard]] exploration_subject semaphore_subject();
/// A semaphore with ten permits and several users in each process.
[[nodiscard]] exploration_subject semaphore_crowd_subject();
/// An application's own election with lease_node(), beside mutexes and elections that use its pattern.
[[nodiscard]] exploration_subject node_lease_subject();
[[nodiscard]] exploration_subject counter_subject();
[[nodiscard]] exploration_subject work_queue_subject();
[[nodiscard]] exploration_subject work_queue_crowd_subject();
[[nodiscard]] exploration_subject shared_value_subject();
[[nodiscard]] exploration_subject barrier_subject();
[[nodiscard]] exploration_subject double_barrier_subject();
[[nodiscard]] exploration_subject multi_lock_subject();
[[nodiscard]] exploration_subject scheduled_job_subject();
[[nodiscard]] exploration_subject mutex_cohort_subject();
/// Pipelines that reserve a mutex, beside ordinary contenders.
[[nodiscard]] exploration_subject mutex_reservation_subject();
[[nodiscard]] exploration_subject persistent_node_subject();
[[nodiscard]] exploration_subject membership_subject();
[[nodiscard]] exploration_subject partition_group_subject();
[[nodiscard]] exploration_subject broker_registry_subject();
[[nodiscard]] exploration_subject service_discovery_subject();
[[nodiscard]] exploration_subject change_notifications_subject();
[[nodiscard]] exploration_subject node_cache_subject();
[[nodiscard]] exploration_subject tree_cache_subject();
[[nodiscard]] exploration_subject config_value_subject();
[[nodiscard]] exploration_subject config_store_subject();

/// The recipes that hand out grants.
[[nodiscard]] std::vector<exploration_subject> grant_subjects();
/// Those that do not: each is explored as a work.
[[nodiscard]] std::vector<exploration_subject> work_subjects();
/// All.
[[nodiscard]] std::vector<exploration_subject> own_subjects();

/// The rare events that apply to every recipe, which are those before step_kind::rewrite.
///
/// @param but  events to leave out, each with a reason at the call.
[[nodiscard]] std::vector<step_kind> common_events(std::initializer_list<step_kind> but = {});
/// Likewise, with step_kind::rewrite.
[[nodiscard]] std::vector<step_kind> holder_events(std::initializer_list<step_kind> but = {});
/// Adds the events for a recipe that reads a wall clock.
[[nodiscard]] std::vector<step_kind> with_wrong_clocks(std::vector<step_kind> events);

/// How a subject begins a work of this kind.
template <typename Work>
[[nodiscard]] std::unique_ptr<exploration_work> begin_work(const simulation& world, const exploration_schedule& in) {
  return std::make_unique<Work>(world, in);
}

/// A recipe's kind of grant as a grant.
template <typename Kind>
[[nodiscard]] handler<Kind> as_grant(handler<grant> done) {
  return [done = std::move(done)](result<Kind> outcome) mutable {
    if (!outcome) return done(std::move(outcome).error());
    grant& held = *outcome;
    done(std::move(held));
  };
}

}  // namespace zkr::testing

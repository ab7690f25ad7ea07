#include "sim/subjects/subjects.hpp"

namespace zkr::testing {

std::vector<step_kind> holder_events(std::initializer_list<step_kind> but) {
  auto all = all_rare_events();
  std::erase_if(all, [](step_kind one) { return one > step_kind::rewrite; });
  for (const auto one : but) std::erase(all, one);
  return all;
}

std::vector<step_kind> common_events(std::initializer_list<step_kind> but) {
  auto all = holder_events(but);
  std::erase(all, step_kind::rewrite);
  return all;
}

std::vector<step_kind> with_wrong_clocks(std::vector<step_kind> events) {
  events.insert(events.end(), {step_kind::host_clock, step_kind::server_clock});
  return events;
}

std::vector<exploration_subject> grant_subjects() {
  return {leader_election_subject(), claim_election_subject(),         mutex_subject(),
          shared_mutex_subject(),    shared_mutex_downgrade_subject(), semaphore_subject(),
          ranked_election_subject(), mutex_long_queue_subject()};
}

std::vector<exploration_subject> work_subjects() {
  return {multi_lock_subject(),      mutex_cohort_subject(),      counter_subject(),
          shared_value_subject(),    barrier_subject(),           double_barrier_subject(),
          persistent_node_subject(), membership_subject(),        partition_group_subject(),
          broker_registry_subject(), service_discovery_subject(), change_notifications_subject(),
          work_queue_subject(),      node_cache_subject(),        tree_cache_subject(),
          config_value_subject(),    config_store_subject(),      scheduled_job_subject(),
          semaphore_crowd_subject(), mutex_reservation_subject(), work_queue_crowd_subject(),
          paused_election_subject(), takeover_election_subject()};
}

std::vector<exploration_subject> own_subjects() {
  auto all = grant_subjects();
  for (auto& one : work_subjects()) all.push_back(std::move(one));
  all.push_back(node_lease_subject());
  return all;
}

}  // namespace zkr::testing

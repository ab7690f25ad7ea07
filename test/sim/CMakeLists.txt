# How the randomized fault test uses and checks each of the project's recipes.
add_library(
  zkr_subjects STATIC EXCLUDE_FROM_ALL
  subjects/barrier.cpp
  subjects/broker_registry.cpp
  subjects/caches.cpp
  subjects/change_notifications.cpp
  subjects/config_store.cpp
  subjects/config_value.cpp
  subjects/counter.cpp
  subjects/double_barrier.cpp
  subjects/elections.cpp
  subjects/freshness_referee.cpp
  subjects/locks.cpp
  subjects/node_lease.cpp
  subjects/partition_group.cpp
  subjects/paused_election.cpp
  subjects/ranked_election.cpp
  subjects/registrations.cpp
  subjects/reservation.cpp
  subjects/scheduled_job.cpp
  subjects/semaphore_crowd.cpp
  subjects/service_discovery.cpp
  subjects/several_locks.cpp
  subjects/shared_value.cpp
  subjects/subjects.cpp
  subjects/work_queue.cpp)
zkr_private_includes(zkr_subjects)
target_include_directories(zkr_subjects PUBLIC "${PROJECT_SOURCE_DIR}/test")
target_link_libraries(zkr_subjects PUBLIC zkrecipes_testing PRIVATE fmt::fmt)
# The checks run after every simulated event, so they are compiled like the libraries, and not like the tests.
get_target_property(options zkr_subjects COMPILE_OPTIONS)
list(REMOVE_ITEM options -O0 -fno-sanitize=undefined)
if(ZKRECIPES_QUICK_LIBRARIES)
  list(APPEND options -Og)
endif()
set_target_properties(zkr_subjects PROPERTIES COMPILE_OPTIONS "${options}")

zkr_add_test(
  sim_client
  ONE_THREAD
  client_test.cpp
  default_acl_test.cpp
  default_observer_test.cpp
  deposed_test.cpp
  ensemble_session_test.cpp
  ensemble_test.cpp
  write_barrier_test.cpp
  given_up_session_test.cpp
  grant_test.cpp
  lease_rules_test.cpp
  options_test.cpp
  order_test.cpp
  outcome_test.cpp
  process_test.cpp
  raw_ensemble_test.cpp
  resume_test.cpp
  tree_test.cpp
  watch_stream_test.cpp
  watches_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  sim_exploration
  ONE_THREAD
  exploration_test.cpp
  exploration_work_test.cpp
  forced_break_test.cpp
  operator_test.cpp
  pipelines_test.cpp
  rare_events_test.cpp
  regression_seeds_test.cpp
  timeout_advice_test.cpp
  TIMEOUT
  180
  LIBS
  zkr_subjects
  zkrecipes_testing)

zkr_add_test(
  sim_sessions
  ONE_THREAD
  async_forms_test.cpp
  background_effects_test.cpp
  barrier_calls_test.cpp
  connecting_test.cpp
  drawn_stalls_test.cpp
  ephemeral_limit_test.cpp
  held_write_test.cpp
  late_writes_test.cpp
  lease_faults_test.cpp
  load_balancer_test.cpp
  lost_commit_test.cpp
  narrow_link_test.cpp
  own_write_test.cpp
  profiles_test.cpp
  rare_faults_test.cpp
  restores_test.cpp
  session_lifetime_test.cpp
  stalled_server_test.cpp
  strays_test.cpp
  LIBS
  zkr_subjects
  zkrecipes_testing)

zkr_add_test(sim_large_trees ONE_THREAD large_tree_test.cpp TIMEOUT 180 LIBS zkrecipes_testing)

zkr_add_test(sim_settings ONE_THREAD settings_test.cpp TIMEOUT 300 LIBS zkr_subjects zkrecipes_testing)

if(TARGET sim_exploration)
  target_compile_definitions(sim_exploration PRIVATE "ZKR_TIMEOUTS_PAGE=\"${PROJECT_SOURCE_DIR}/docs/operating/failover.md\"")
endif()

add_library(zkr_lease_figures STATIC EXCLUDE_FROM_ALL lease_figures.cpp)
target_link_libraries(zkr_lease_figures PUBLIC zkr_test_support zkrecipes_testing)

zkr_add_test(sim_lease_figures ONE_THREAD lease_figures_test.cpp LIBS zkr_lease_figures)

# The recipe of docs/recipes/own_recipe.md.
if(TARGET example_once_simulation)
  add_test(NAME sim.own_recipe COMMAND example_once_simulation 300)
  set_tests_properties(sim.own_recipe PROPERTIES LABELS sim TIMEOUT 120)
endif()

find_package(CLI11 REQUIRED)
add_executable(lease_figures EXCLUDE_FROM_ALL lease_figures_main.cpp)
target_link_libraries(lease_figures PRIVATE zkr_lease_figures CLI11::CLI11 fmt::fmt)

# What scripts/simulate runs.
add_executable(simulate EXCLUDE_FROM_ALL simulate.cpp)
zkr_private_includes(simulate)
target_link_libraries(simulate PRIVATE zkr_subjects CLI11::CLI11 fmt::fmt)
zkr_link_optimised_first(simulate zkr_subjects zkrecipes_testing)

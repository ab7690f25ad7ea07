# The tests of recipes/X are in X. A program has those of one kind: tables, simulations or servers.

zkr_add_test(
  recipes_machines
  ONE_THREAD
  barrier/barrier_machine_test.cpp
  common/cache_by_one_watch_test.cpp
  common/cache_machine_test.cpp
  membership/cached_members_test.cpp
  change_notifications/change_reader_machine_test.cpp
  claim_election/claim_election_machine_test.cpp
  config_store/config_machines_test.cpp
  config_store/config_text_test.cpp
  counter/counter_text_test.cpp
  double_barrier/double_barrier_machine_test.cpp
  common/freshness_test.cpp
  service_discovery/instance_chooser_test.cpp
  change_notifications/publication_machine_test.cpp
  common/contender_machine_test.cpp
  common/registration_machine_test.cpp
  mutex/revocation_machine_test.cpp
  semaphore/semaphore_machine_test.cpp
  common/sequence_test.cpp
  service_discovery/service_json_test.cpp
  common/settled_machine_test.cpp
  shared_mutex/shared_mutex_machine_test.cpp
  common/survey_machine_test.cpp
  common/write_machine_test.cpp
  support/actions_text.cpp
  LIBS
  zkrecipes)

# The preset asan-quick leaves out the program above, but runs its tests of the parsers.
if(ZKRECIPES_SANITIZE)
  zkr_add_test(
    recipes_parsers
    ONE_THREAD
    common/sequence_test.cpp
    config_store/config_text_test.cpp
    counter/counter_text_test.cpp
    service_discovery/service_json_test.cpp
    LIBS
    zkrecipes)
endif()

zkr_add_test(
  recipes_config_sim
  ONE_THREAD
  config_store/config_follower_test.cpp
  config_store/config_mistakes_sim_test.cpp
  config_store/config_sim_test.cpp
  LIBS
  zkrecipes_testing
  TIMEOUT
  180)

zkr_add_test(
  recipes_small_sim
  ONE_THREAD
  barrier/barrier_sim_test.cpp
  change_notifications/change_sim_test.cpp
  common/conditions_sim_test.cpp
  shared_value/value_sim_test.cpp
  work_queue/dead_letters_sim_test.cpp
  work_queue/hardship_sim_test.cpp
  work_queue/many_producers_sim_test.cpp
  work_queue/many_workers_sim_test.cpp
  work_queue/work_queue_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_races_sim
  ONE_THREAD
  common/races_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_rules_sim
  ONE_THREAD
  common/application_sim_test.cpp
  common/causes_sim_test.cpp
  common/requests_sim_test.cpp
  common/shared_rules_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_jobs
  ONE_THREAD
  scheduled_job/job_call_property_test.cpp
  scheduled_job/job_hosts_test.cpp
  scheduled_job/job_plan_test.cpp
  scheduled_job/job_property_test.cpp
  scheduled_job/job_schedule_test.cpp
  scheduled_job/job_sim_test.cpp
  scheduled_job/time_zone_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_election_sim
  ONE_THREAD
  mutex/cohort_sim_test.cpp
  common/election_sim_test.cpp
  common/lost_create_sim_test.cpp
  multi_lock/multi_lock_sim_test.cpp
  common/round_trips_test.cpp
  semaphore/semaphore_crowd_sim_test.cpp
  shared_mutex/shared_mutex_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_queue_sim
  ONE_THREAD
  common/only_while_sim_test.cpp
  common/other_contenders_sim_test.cpp
  common/paths_sim_test.cpp
  common/pollers_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_reservation_sim
  ONE_THREAD
  mutex/reservation_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(recipes_takeover_sim ONE_THREAD leader_election/takeover_progress_sim_test.cpp leader_election/takeover_sim_test.cpp
             LIBS zkrecipes_testing)

zkr_add_test(
  recipes_failover_sim
  ONE_THREAD
  common/contender_data_sim_test.cpp
  leader_election/failover_sim_test.cpp
  leader_election/overtaking_sim_test.cpp
  leader_election/pause_sim_test.cpp
  mutex/long_queue_sim_test.cpp
  partition_group/partition_sim_test.cpp
  partition_group/planner_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_views
  ONE_THREAD
  common/steady_load_sim_test.cpp
  common/views_sim_test.cpp
  LIBS
  zkr_test_objects
  zkrecipes_testing)

zkr_add_test(
  recipes_large_views
  ONE_THREAD
  common/large_views_sim_test.cpp
  common/server_errors_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_cache_sim
  ONE_THREAD
  common/cache_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_watch_sim
  ONE_THREAD
  common/read_batching_sim_test.cpp
  common/watch_modes_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_registration_sim
  ONE_THREAD
  broker_registry/broker_registry_sim_test.cpp
  broker_registry/dead_predecessor_test.cpp
  common/registration_sim_test.cpp
  common/unreadable_sim_test.cpp
  service_discovery/service_discovery_sim_test.cpp
  LIBS
  zkrecipes_testing)

zkr_add_test(
  recipes_many_waiters
  FRESH
  mutex/many_waiters_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server
  TIMEOUT
  240)

zkr_add_test(
  recipes_samples
  common/cache_samples_test.cpp
  config_store/config_samples_test.cpp
  leader_election/election_samples_test.cpp
  mutex/lock_samples_test.cpp
  multi_lock/multi_lock_samples_test.cpp
  partition_group/partition_samples_test.cpp
  scheduled_job/job_samples_test.cpp
  semaphore/semaphore_samples_test.cpp
  common/small_samples_test.cpp
  common/registration_samples_test.cpp
  common/service_samples_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server)

# For both servers: every test by itself against the bundled one, all in one run against Apache's.
zkr_add_test(
  recipes_any_server
  ../conformance/any_server.cpp
  barrier/barrier_integration_test.cpp
  broker_registry/broker_record_test.cpp
  broker_registry/broker_registry_integration_test.cpp
  change_notifications/change_notifications_integration_test.cpp
  common/registration_integration_test.cpp
  config_store/config_integration_test.cpp
  mutex/revocation_integration_test.cpp
  service_discovery/service_discovery_integration_test.cpp
  shared_mutex/downgrade_integration_test.cpp
  shared_value/value_integration_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server
  zkr_test_servers)
add_test(NAME recipes.apache COMMAND "${PROJECT_SOURCE_DIR}/test/conformance/run-on-apache" $<TARGET_FILE:recipes_any_server>)
set_tests_properties(
  recipes.apache
  PROPERTIES
    LABELS recipes
    SKIP_RETURN_CODE 77
    PROCESSORS 2
    TIMEOUT 600
    ENVIRONMENT "ZKR_TEST_SERVER=apache;ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")

# The counts of bench/crowd. The shell ignores the three programs, which are named so that scripts/test builds them.
if(TARGET bench_crowd AND TARGET zkr AND NOT ZKRECIPES_SANITIZE)
  set_target_properties(bench_crowd bench_delay PROPERTIES EXCLUDE_FROM_ALL FALSE)
  add_test(NAME recipes.crowd COMMAND sh -c [[exec "$0" -B "$1" --quick --jobs 8]] $<TARGET_FILE:Python3::Interpreter>
                                      "${PROJECT_SOURCE_DIR}/bench/crowd" $<TARGET_FILE:zkr> $<TARGET_FILE:bench_crowd> $<TARGET_FILE:bench_delay>)
  set_tests_properties(recipes.crowd PROPERTIES LABELS recipes PROCESSORS 2 COST 20 TIMEOUT 900
                                                ENVIRONMENT "ZKR_BENCH_BUILD=${PROJECT_BINARY_DIR};ZKRECIPES_TRANSPORT=native")
endif()

# The threads and the programs around a term.
zkr_add_test(
  recipes_service
  common/grant_slot_test.cpp
  common/leader_view_test.cpp
  common/run_together_test.cpp
  common/single_runs_test.cpp
  common/wakeup_wait_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server)

# With the faults that only the bundled server can be told to make.
zkr_add_test(
  recipes_bundled_server
  broker_registry/second_call_test.cpp
  common/cut_off_test.cpp
  common/go_on_test.cpp
  common/places_test.cpp
  common/run_loops_test.cpp
  common/sharing_test.cpp
  leader_election/election_integration_test.cpp
  multi_lock/multi_lock_integration_test.cpp
  mutex/cohort_integration_test.cpp
  mutex/mutex_integration_test.cpp
  semaphore/semaphore_integration_test.cpp
  shared_mutex/shared_mutex_integration_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server)

# Clients of a real ensemble: runs with scripts/test --apache only.

# zkr_add_ensemble_test(<name> TIMEOUT <seconds> <source>...): one test for the whole program, which shares ensembles.
function(zkr_add_ensemble_test name timeout)
  add_executable(${name} ${ARGN})
  zkr_for_apache(${name})
  target_link_libraries(${name} PRIVATE zkrecipes zkr_test_servers GTest::gmock_main)
  target_precompile_headers(${name} REUSE_FROM zkr_test_headers)
  add_test(NAME ensemble.${name} COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/../conformance/run-on-apache"
                                         $<TARGET_FILE:${name}>)
  set_tests_properties(
    ensemble.${name}
    PROPERTIES
      LABELS ensemble
      SKIP_RETURN_CODE 77
      PROCESSORS 2
      COST 150
      SKIP_REGULAR_EXPRESSION "network namespaces take root"
      TIMEOUT ${timeout}
      ENVIRONMENT "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")
endfunction()

zkr_add_ensemble_test(ensemble_failures 600 ensemble_test.cpp idempotent_test.cpp load_test.cpp)

zkr_add_ensemble_test(ensemble_chaos 600 chaos_test.cpp lease_run.cpp)
target_compile_definitions(ensemble_chaos PRIVATE SUSPENDED_CLIENT="$<TARGET_FILE:suspended_client>")
add_dependencies(ensemble_chaos suspended_client)
# It runs alone, because the margin that it checks assumes that the ZooKeeper leader sends its pings on time. At a load of
# six, the znodes of 4 of some 1,400 sessions kept only 0.01 to 0.05 T of the margin, and all others more than 0.1 T.
set_tests_properties(ensemble.ensemble_chaos PROPERTIES RUN_SERIAL TRUE)

# The defaults of the client, the tool and its ensembles, together.
if(TARGET zkr)
  add_test(NAME ensemble.held_leaderships COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/held_leaderships.py" $<TARGET_FILE:zkr>)
  set_tests_properties(ensemble.held_leaderships PROPERTIES LABELS ensemble SKIP_RETURN_CODE 77 TIMEOUT 600 PROCESSORS 2 COST 300)

  add_test(NAME ensemble.break_holders COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/break_holders.py"
                                               $<TARGET_FILE:zkr> $<TARGET_FILE:lock_holder>)
  set_tests_properties(ensemble.break_holders PROPERTIES LABELS ensemble SKIP_RETURN_CODE 77 TIMEOUT 600 RUN_SERIAL TRUE)

  add_executable(queue_worker queue_worker.cpp)
  zkr_for_apache(queue_worker)
  target_link_libraries(queue_worker PRIVATE zkrecipes)
  add_test(NAME ensemble.queue_chaos COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/queue_chaos.py"
                                             $<TARGET_FILE:zkr> $<TARGET_FILE:queue_worker>)
  set_tests_properties(ensemble.queue_chaos PROPERTIES LABELS ensemble SKIP_RETURN_CODE 77 TIMEOUT 600 PROCESSORS 2)

  add_executable(stall_worker stall_worker.cpp)
  zkr_for_apache(stall_worker)
  target_link_libraries(stall_worker PRIVATE zkrecipes)
  add_test(NAME ensemble.stall_chaos COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/stall_chaos.py"
                                             $<TARGET_FILE:zkr> $<TARGET_FILE:stall_worker>)
  set_tests_properties(ensemble.stall_chaos PROPERTIES LABELS ensemble SKIP_RETURN_CODE 77 TIMEOUT 600 PROCESSORS 2)

  add_test(NAME ensemble.partition_chaos COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/partition_chaos.py"
                                                 $<TARGET_FILE:zkr> $<TARGET_FILE:partition_member>)
  set_tests_properties(ensemble.partition_chaos PROPERTIES LABELS ensemble SKIP_RETURN_CODE 77 TIMEOUT 600 ENVIRONMENT
                                                           "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")

  add_test(NAME ensemble.failover_chaos COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/failover_chaos.py"
                                                $<TARGET_FILE:zkr>)
  add_test(NAME ensemble.kazoo_migration COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/kazoo_migration.py"
                                                 $<TARGET_FILE:zkr>)
  add_test(NAME ensemble.reservation_chaos COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/reservation_chaos.py"
                                                   $<TARGET_FILE:zkr>)
  add_test(NAME ensemble.pause_chaos COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/pause_chaos.py"
                                             $<TARGET_FILE:zkr> $<TARGET_FILE:lock_holder>)
  # Only Debian's own Python has kazoo.
  add_test(NAME ensemble.takeover_chaos COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/takeover_chaos.py"
                                                $<TARGET_FILE:zkr>)
  set_tests_properties(
    ensemble.failover_chaos ensemble.kazoo_migration ensemble.pause_chaos ensemble.reservation_chaos ensemble.takeover_chaos
    PROPERTIES LABELS ensemble SKIP_RETURN_CODE 77 TIMEOUT 600 PROCESSORS 2
               ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/test/support;ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")
  set_tests_properties(ensemble.reservation_chaos PROPERTIES TIMEOUT 3600) # for the long form
endif()

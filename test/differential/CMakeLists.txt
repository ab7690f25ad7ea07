# Both servers side by side: runs with scripts/test --apache only.
add_executable(differential canonical.cpp differential_test.cpp random_requests.cpp ../server/raw_client.cpp)
zkr_for_apache(differential)
target_link_libraries(differential PRIVATE zkrecipes zkrecipes_server zkr_test_servers zkr_test_support fmt::fmt
                                           GTest::gmock_main)
target_precompile_headers(differential REUSE_FROM zkr_test_headers)
add_test(NAME differential.apache COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/../conformance/run-on-apache"
                                          $<TARGET_FILE:differential>)
set_tests_properties(
  differential.apache
  PROPERTIES
    LABELS differential
    SKIP_RETURN_CODE 77
    PROCESSORS 2
    COST 250
    TIMEOUT 600
    ENVIRONMENT "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")

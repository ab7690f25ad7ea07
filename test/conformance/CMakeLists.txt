# One program for both servers: every test by itself against the bundled one, all in one run against Apache's.
zkr_add_test(
  conformance
  access_test.cpp
  any_server.cpp
  caches_test.cpp
  defaults_test.cpp
  differences.cpp
  frames_test.cpp
  handshake_test.cpp
  hang_up_test.cpp
  lifetime_test.cpp
  multi_test.cpp
  nodes_test.cpp
  operations_test.cpp
  profiles_test.cpp
  quotas_test.cpp
  watches_test.cpp
  wire_client.cpp
  words_test.cpp
  ../server/incoming.cpp
  ../server/raw_client.cpp
  LIBS
  zkrecipes
  zkrecipes_server
  zkr_test_servers)

add_test(NAME conformance.apache COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run-on-apache" $<TARGET_FILE:conformance>)
set_tests_properties(
  conformance.apache
  PROPERTIES
    LABELS conformance
    SKIP_RETURN_CODE 77
    PROCESSORS 2
    TIMEOUT 300
    ENVIRONMENT "ZKR_TEST_SERVER=apache;ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")

if(NOT ZKRECIPES_SANITIZE)
  foreach(profile IN ITEMS 3.5 3.8.4 3.9 optimized-watches keeper-25 keeper-26.1 keeper)
    add_test(NAME conformance.on_${profile} COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/on_profile.py" $<TARGET_FILE:conformance> ${profile})
    set_tests_properties(conformance.on_${profile} PROPERTIES LABELS conformance COST 5 TIMEOUT 200 ENVIRONMENT
                                                              "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")
  endforeach()
endif()

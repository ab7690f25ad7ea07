# TLS and logins: every test by itself against the bundled server, all in one run against Apache's.
if(NOT TARGET zkrecipes_tls)
  return()
endif()

zkr_add_test(
  security
  certificates.cpp
  login_test.cpp
  recipes_test.cpp
  secure_server.cpp
  tls_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server
  zkrecipes_tls
  zkr_test_servers
  OpenSSL::SSL)

# It replaces getaddrinfo.
zkr_add_test(
  security_setups
  certificates.cpp
  secure_server.cpp
  tls_setups_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server
  zkrecipes_tls
  zkr_test_servers
  OpenSSL::SSL)

# Only Java rejects a name with an underscore.
add_test(NAME security.apache_names COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/../conformance/run-on-apache"
                                            $<TARGET_FILE:security_setups> --gtest_filter=*underscore*)
set_tests_properties(
  security.apache_names PROPERTIES LABELS security SKIP_RETURN_CODE 77 TIMEOUT 200 ENVIRONMENT
                                   "ZKR_TEST_SERVER=apache;ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")

add_test(NAME security.apache COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/../conformance/run-on-apache" $<TARGET_FILE:security>)
set_tests_properties(
  security.apache
  PROPERTIES
    LABELS security
    SKIP_RETURN_CODE 77
    PROCESSORS 2
    COST 150
    TIMEOUT 400
    ENVIRONMENT "ZKR_TEST_SERVER=apache;ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")

if(TARGET zkrecipes_kerberos)
  add_executable(security_kerberos kerberos_realm.cpp kerberos_test.cpp)
  target_link_libraries(security_kerberos PRIVATE zkrecipes zkrecipes_kerberos zkr_test_servers zkr_test_support
                                                  GTest::gmock_main)
  target_precompile_headers(security_kerberos REUSE_FROM zkr_test_headers)
  add_test(NAME security.kerberos COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/../conformance/run-on-apache"
                                          $<TARGET_FILE:security_kerberos>)
  set_tests_properties(
    security.kerberos
    PROPERTIES
      LABELS security
      SKIP_RETURN_CODE 77
      PROCESSORS 2
      TIMEOUT 400
      ENVIRONMENT "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")

  # test/package/run builds this program.
  add_executable(run_kerberos_realm EXCLUDE_FROM_ALL kerberos_realm.cpp run_kerberos_realm.cpp)
  target_link_libraries(run_kerberos_realm PRIVATE zkr_test_servers)
endif()

add_executable(make_certificates certificates.cpp make_certificates.cpp)
target_compile_features(make_certificates PRIVATE cxx_std_20)
target_link_libraries(make_certificates PRIVATE zkr_test_support OpenSSL::SSL)
if(TARGET zkr)
  zkr_add_unittest(cli.security ../cli/security_test.py $<TARGET_FILE:zkr> $<TARGET_FILE:make_certificates>)
  math(EXPR timeout "180 * ${ZKRECIPES_TEST_TIME_FACTOR}")
  set_tests_properties(
    cli.security
    PROPERTIES
      LABELS cli
      TIMEOUT ${timeout}
      ENVIRONMENT "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR};PYTHONPATH=${PROJECT_SOURCE_DIR}/test/support")
endif()

# What tests share; every zkr_add_test program links it. Tests may include private headers ("core/x.hpp",
# "recipes/x/y.hpp") and these ("support/x.hpp").

add_library(zkr_test_support INTERFACE)
target_include_directories(zkr_test_support INTERFACE "${PROJECT_SOURCE_DIR}/test" "${PROJECT_SOURCE_DIR}/src"
                                                      "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
target_link_libraries(zkr_test_support INTERFACE GTest::gmock fmt::fmt asio::asio)
if(ZKRECIPES_PROPERTY_TESTS)
  target_link_libraries(zkr_test_support INTERFACE rapidcheck rapidcheck_gtest)
endif()
if(NOT ZKRECIPES_HAS_LIBZOOKEEPER)
  target_compile_definitions(zkr_test_support INTERFACE ZKRECIPES_TEST_WITHOUT_LIBZOOKEEPER)
endif()

# The headers that most tests include are compiled once.
add_library(zkr_test_headers OBJECT headers.cpp)
target_link_libraries(zkr_test_headers PRIVATE zkr_test_support)
target_compile_features(zkr_test_headers PRIVATE cxx_std_20)
zkr_precompile_headers(
  zkr_test_headers
  <algorithm>
  <atomic>
  <chrono>
  <condition_variable>
  <deque>
  <filesystem>
  <fstream>
  <functional>
  <future>
  <map>
  <memory>
  <mutex>
  <optional>
  <random>
  <string>
  <thread>
  <variant>
  <vector>
  <fmt/format.h>
  <gmock/gmock.h>
  <gtest/gtest.h>
  <zkrecipes/client.hpp>
  <zkrecipes/recipes/leader_election.hpp>
  <zkrecipes/recipes/machine.hpp>
  <zkrecipes/recipes/mutex.hpp>
  <zkrecipes/server.hpp>)

add_library(zkr_test_servers STATIC apache_server.cpp child_process.cpp)
target_link_libraries(zkr_test_servers PUBLIC zkr_test_support zkrecipes_testing)

# A client as a process of its own, for tests that stop it.
add_executable(suspended_client suspended_client.cpp)
target_link_libraries(suspended_client PRIVATE zkrecipes)

# An application that is killed, for the tests of close_on_crash and session_file.
add_executable(crash_holder crash_holder.cpp)
target_include_directories(crash_holder PRIVATE "${PROJECT_SOURCE_DIR}/src")
target_link_libraries(crash_holder PRIVATE zkrecipes $<TARGET_NAME_IF_EXISTS:zkrecipes_tls>)

# A holder of each kind of lock, for the tests of zkr break.
add_executable(lock_holder lock_holder.cpp)
target_link_libraries(lock_holder PRIVATE zkrecipes)

# Members of a partition group, for test/ensemble/partition_chaos.py and bench/partitions.
add_executable(partition_member partition_member.cpp)
target_link_libraries(partition_member PRIVATE zkrecipes)
if(TARGET benchmarks)
  add_dependencies(benchmarks partition_member)
endif()

# One use of each public object, for the tests that cross them all with something else.
add_library(zkr_test_objects STATIC public_objects.cpp)
target_link_libraries(zkr_test_objects PUBLIC zkr_test_support zkrecipes)

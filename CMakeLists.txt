cmake_minimum_required(VERSION 3.22...3.24)

# The version stands where programs see it.
set(version_file "${CMAKE_CURRENT_LIST_DIR}/include/zkrecipes/version.hpp")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${version_file}")
file(STRINGS "${version_file}" version REGEX "VERSION_(MAJOR|MINOR|PATCH) [0-9]+$")
list(TRANSFORM version REPLACE "^.* " "")
list(JOIN version "." version)

get_property(host_cache_entries DIRECTORY PROPERTY CACHE_VARIABLES)  # for cmake/subproject.cmake
project(
  zkrecipes
  VERSION ${version}
  DESCRIPTION "A C++20 SDK for Apache ZooKeeper: client, recipes, bundled server, tool"
  LANGUAGES CXX)

option(ZKRECIPES_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(ZKRECIPES_BUILD_FUZZERS "Build the fuzzers (needs clang)" OFF)
option(ZKRECIPES_BUILD_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(ZKRECIPES_BUILD_TOOL "Build the command-line tool zkr" ${PROJECT_IS_TOP_LEVEL})
option(ZKRECIPES_BUILD_COMPANION "Build zkr-companion, which client_options::close_on_crash needs" ON)
option(ZKRECIPES_BUILD_BENCH "Build the benchmarks" ${PROJECT_IS_TOP_LEVEL})
option(ZKRECIPES_INSTALL "Add the install rules" ${PROJECT_IS_TOP_LEVEL})
set(ZKRECIPES_WITH_LIBZOOKEEPER AUTO CACHE STRING "Build the libzookeeper transport: ON, OFF, or AUTO (if libzookeeper-mt is found)")
set_property(CACHE ZKRECIPES_WITH_LIBZOOKEEPER PROPERTY STRINGS AUTO ON OFF)

list(PREPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")
include(GNUInstallDirs)
include(zkr_precompile_headers)

# Compiler flags, sanitizers, ccache and mold: for work on this project only, never for a project that includes it.
if(PROJECT_IS_TOP_LEVEL)
  include(developer)
else()
  include(subproject)
endif()

include(dependencies)
include(zkr_library)

add_subdirectory(src)
add_subdirectory(recipes)
if(ZKRECIPES_SPLIT_UNITY_GROUPS)
  zkr_split_unity_groups(zkrecipes_client zkrecipes_locks zkrecipes zkrecipes_testing zkr_cli)
endif()

if(PROJECT_IS_TOP_LEVEL AND NOT ZKRECIPES_SANITIZE)
  include(header_checks)
  set(checked zkrecipes_core zkrecipes zkrecipes_server zkrecipes_testing)
  if(TARGET zkrecipes_prometheus)
    list(APPEND checked zkrecipes_prometheus)
  endif()
  zkr_check_headers(${checked})
endif()

if(ZKRECIPES_BUILD_EXAMPLES)
  add_subdirectory(examples)
endif()
if(ZKRECIPES_BUILD_BENCH)
  add_subdirectory(bench EXCLUDE_FROM_ALL)
endif()
if(ZKRECIPES_BUILD_TESTS)
  enable_testing()
  add_subdirectory(test)
endif()
if(ZKRECIPES_BUILD_FUZZERS)
  add_subdirectory(test/fuzz)
endif()
if(ZKRECIPES_INSTALL)
  include(install)
endif()

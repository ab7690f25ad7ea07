# Code that looks right must be right, or the compiler must object to it.

zkr_add_test(usage lockable_mutex_test.cpp usage_test.cpp LIBS zkrecipes zkrecipes_server)

math(EXPR timeout "180 * ${ZKRECIPES_TEST_TIME_FACTOR}")

# CI checks GCC in the release build, and Clang in the build with the address sanitizer.
if(NOT ZKRECIPES_SANITIZE STREQUAL "thread")
  zkr_add_unittest(usage.warnings warnings_test.py "${CMAKE_CXX_COMPILER}")
  set_tests_properties(usage.warnings PROPERTIES LABELS usage COST 10 TIMEOUT ${timeout})
endif()

if(NOT ZKRECIPES_SANITIZE)
  set(skipped_headers "")
  if(NOT ZKRECIPES_HAS_ASIO_ADAPTER)
    list(APPEND skipped_headers asio)
  endif()
  zkr_add_unittest(usage.host_macros host_macros_test.py "${CMAKE_CXX_COMPILER}" ${skipped_headers})
  set_tests_properties(usage.host_macros PROPERTIES LABELS usage COST 10 TIMEOUT ${timeout})
endif()

if(ZKRECIPES_HAS_ASIO_ADAPTER AND NOT ZKRECIPES_SANITIZE)
  zkr_add_unittest(usage.boost_messages boost_messages_test.py "${CMAKE_CXX_COMPILER}")
  set_tests_properties(usage.boost_messages PROPERTIES LABELS usage COST 10 TIMEOUT ${timeout})
endif()

add_library(zkr_other_client OBJECT EXCLUDE_FROM_ALL other_client.cpp)
target_link_libraries(zkr_other_client PRIVATE zkrecipes)
add_executable(dangling_sample EXCLUDE_FROM_ALL dangling_sample.cpp)
target_link_libraries(dangling_sample PRIVATE zkrecipes)

# The samples need no build of their own: the programs that contain them are linked with other_client.cpp.
if(ZKRECIPES_SANITIZE MATCHES "address" AND TARGET zkr AND TARGET example_election AND TARGET security)
  set_target_properties(dangling_sample PROPERTIES EXCLUDE_FROM_ALL FALSE)
  get_property(programs DIRECTORY "${PROJECT_SOURCE_DIR}/examples" PROPERTY BUILDSYSTEM_TARGETS)
  list(REMOVE_ITEM programs example_once_simulation)
  list(APPEND programs faults_async faults_client recipes_samples security usage)
  set(files "")
  foreach(program IN ITEMS dangling_sample ${programs})
    target_sources(${program} PRIVATE $<TARGET_OBJECTS:zkr_other_client>)
    target_link_libraries(${program} PRIVATE zkrecipes)  # Some examples link only a part of it.
    target_link_options(
      ${program} PRIVATE LINKER:--wrap=_ZN3zkr6client7connectENS_14client_optionsENS_12call_optionsE
      LINKER:--wrap=_ZStlsISt11char_traitsIcEERSt13basic_ostreamIcT_ES5_c
      LINKER:--wrap=_ZStlsISt11char_traitsIcEERSt13basic_ostreamIcT_ES5_PKc)
    list(APPEND files $<TARGET_FILE:${program}>)
  endforeach()
  zkr_add_unittest(usage.samples samples_test.py $<TARGET_FILE:zkr> ${files})
  set_tests_properties(usage.samples PROPERTIES LABELS usage COST 10 TIMEOUT ${timeout} ENVIRONMENT
                                                "ZKR_TEST_TIME_FACTOR=${ZKRECIPES_TEST_TIME_FACTOR}")
endif()

# The library inside another program: its event loops, its order of destruction and its plugins.

zkr_add_test(
  host_programs
  hosts_test.cpp
  last_owner_test.cpp
  lifetime_test.cpp
  ../../examples/epoll_primary_test.cpp
  LIBS
  zkr_test_objects
  zkrecipes
  zkrecipes_server
  asio::asio)

zkr_add_test(host_random_programs handler_rule.cpp random_program.cpp random_programs_test.cpp
             LIBS zkr_test_objects zkrecipes zkrecipes_server TIMEOUT 300)
string(COMPARE NOTEQUAL "${ZKRECIPES_SANITIZE}" "" is_sanitized)
target_compile_definitions(host_random_programs PRIVATE ZKR_TEST_SANITIZED=${is_sanitized})

add_executable(host_global_client global_client.cpp)
target_link_libraries(host_global_client PRIVATE zkrecipes zkrecipes_server)
add_test(NAME host.global_client COMMAND host_global_client)
set_tests_properties(host.global_client PROPERTIES LABELS host TIMEOUT 60 ENVIRONMENT MALLOC_PERTURB_=165)

# A forked child can hang on a lock of a sanitizer's allocator.
if(NOT ZKRECIPES_SANITIZE)
  zkr_add_test(host_fork fork_test.cpp LIBS zkr_test_objects zkrecipes zkrecipes_server TIMEOUT 180)
endif()

# The plugin has its own copy of a static library. A sanitizer would report what an unloaded library leaves as leaks.
if(NOT ZKRECIPES_SANITIZE)
  add_library(host_plugin MODULE plugin.cpp)
  target_link_libraries(host_plugin PRIVATE zkrecipes)
  target_link_options(host_plugin PRIVATE "LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/plugin.map")
  zkr_add_test(host_plugins plugin_test.cpp LIBS zkrecipes_server ${CMAKE_DL_LIBS} TIMEOUT 180)
  target_compile_definitions(host_plugins PRIVATE PLUGIN="$<TARGET_FILE:host_plugin>")
  add_dependencies(host_plugins host_plugin)
endif()

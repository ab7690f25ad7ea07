# The test programs that the presets asan-quick and tsan-quick build and run. They are those in which a sanitizer finds the most. The
# presets asan and tsan run all tests.

if(ZKRECIPES_SANITIZE STREQUAL "thread")
  # Real clients, servers and recipes on several threads.
  set(quick_programs faults_client faults_leases faults_watches host_programs host_random_programs recipes_any_server
                     recipes_bundled_server recipes_samples recipes_service)
else()
  # Code that parses bytes from outside, and objects that end while callbacks are pending.
  set(quick_programs
      faults_asio
      faults_async
      faults_client
      faults_traps
      faults_watches
      fuzz_frames
      fuzz_log
      fuzz_sasl
      fuzz_snapshot
      fuzz_zoo_cfg
      host_programs
      host_random_programs
      recipes_any_server
      recipes_bundled_server
      recipes_parsers
      recipes_samples
      recipes_service
      server_sockets
      server_storage
      unit_client
      unit_transports
      unit_wire
      usage)
endif()

add_custom_target(quick_tests)

# zkr_label_if_quick(<program> <variable>): if the program is listed above, adds it to the target quick_tests, and appends the label
# `quick` to the list in the variable.
function(zkr_label_if_quick program labels)
  if(program IN_LIST quick_programs)
    add_dependencies(quick_tests ${program})
    set(${labels} ${${labels}} quick PARENT_SCOPE)
  endif()
endfunction()

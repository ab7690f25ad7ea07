zkr_add_test(
  server_processor
  ONE_THREAD
  access_test.cpp
  event_log_test.cpp
  fault_rules_test.cpp
  file_test.cpp
  four_letter_words_test.cpp
  incoming.cpp
  lag_test.cpp
  listener_test.cpp
  memory_file.cpp
  memory_network.cpp
  multi_test.cpp
  node_table_test.cpp
  nodes_test.cpp
  processor_harness.cpp
  properties_test.cpp
  quotas_test.cpp
  requests_test.cpp
  sasl_test.cpp
  sessions_test.cpp
  watches_test.cpp
  zoo_cfg_test.cpp
  LIBS
  zkrecipes_server)

zkr_add_test(
  server_storage
  held_replies_test.cpp
  incoming.cpp
  memory_file.cpp
  memory_network.cpp
  processor_harness.cpp
  storage_apache_files_test.cpp
  storage_faults_test.cpp
  storage_format_test.cpp
  storage_inspection_test.cpp
  storage_power_test.cpp
  storage_recovery_test.cpp
  storage_workload.cpp
  LIBS
  zkrecipes_server
  ZLIB::ZLIB)
target_compile_definitions(server_storage PRIVATE "ZKRECIPES_TEST_FILES=\"${CMAKE_CURRENT_SOURCE_DIR}\"")

zkr_add_test(
  server_sockets
  attack_test.cpp
  durable_server_test.cpp
  faults_test.cpp
  raw_client.cpp
  server_test.cpp
  LIBS
  zkrecipes_server)

# Counts the server's calls into libc: a program of its own, because it defines them.
zkr_add_test(
  server_costs
  costs_test.cpp
  raw_client.cpp
  LIBS
  zkrecipes_server
  ${CMAKE_DL_LIBS})

# A client that is not ours. Debian's kazoo belongs to Debian's python3, which need not be the first on the path.
add_executable(server_host server_host.cpp)
target_link_libraries(server_host PRIVATE zkrecipes_server)
add_test(NAME server.kazoo COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/kazoo_test.py"
                                   $<TARGET_FILE:server_host>)
set_tests_properties(server.kazoo PROPERTIES LABELS server TIMEOUT 120 SKIP_RETURN_CODE 77)

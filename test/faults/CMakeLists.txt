zkr_add_test(
  faults_client
  client_test.cpp
  multi_step_operation_test.cpp
  driver_test.cpp
  fork_test.cpp
  injected_test.cpp
  observer_test.cpp
  outcome_test.cpp
  sessions_test.cpp
  stalled_server_test.cpp
  suspended_test.cpp
  watch_budget_test.cpp
  ../server/raw_client.cpp
  ../unit/transport/scripted_server.cpp
  LIBS
  zkrecipes
  zkrecipes_server
  zkr_test_servers)
target_compile_definitions(faults_client PRIVATE SUSPENDED_CLIENT="$<TARGET_FILE:suspended_client>")
add_dependencies(faults_client suspended_client)
if(TARGET zkrecipes_prometheus)
  target_compile_definitions(faults_client PRIVATE ZKR_WITH_PROMETHEUS)
  target_link_libraries(faults_client PRIVATE zkrecipes_prometheus)
endif()

# It counts threads and descriptors; those of an earlier test may still be ending.
zkr_add_test(faults_random FRESH random_test.cpp LIBS zkrecipes zkrecipes_server)

zkr_add_test(faults_async asio_forms_test.cpp fork_locks_test.cpp LIBS zkrecipes zkrecipes_server asio::asio)
zkr_add_test(faults_leases host_process_test.cpp lease_test.cpp LIBS zkrecipes zkrecipes_server)

zkr_add_test(
  faults_watches
  closing_test.cpp
  watches_test.cpp
  ../unit/transport/scripted_server.cpp
  LIBS
  zkrecipes
  zkrecipes_server)

zkr_add_test(
  faults_asio
  asio_stream_test.cpp
  asio_test.cpp
  asio_throwing_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server
  asio::asio)

zkr_add_test(faults_first_use FRESH first_use_test.cpp LIBS zkrecipes zkrecipes_server)

zkr_add_test(faults_allocations allocations_test.cpp LIBS zkrecipes zkrecipes_server)

zkr_add_test(
  faults_traps
  LIBZOOKEEPER
  traps_test.cpp
  unrecoverable_test.cpp
  LIBS
  ZooKeeperMT::ZooKeeperMT
  zkrecipes
  zkrecipes_server
  zkr_test_servers)

# A sanitizer replaces pthread_create, which this test causes to fail.
if(TARGET faults_traps AND NOT ZKRECIPES_SANITIZE)
  target_sources(faults_traps PRIVATE thread_limit_test.cpp)
endif()

zkr_add_test(
  faults_reserved_numbers
  LIBZOOKEEPER
  reserved_numbers_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server)

# It replaces getaddrinfo.
zkr_add_test(
  faults_network
  busy_server_test.cpp
  ephemeral_limit_test.cpp
  names_test.cpp
  ../unit/transport/scripted_server.cpp
  LIBS
  zkrecipes
  zkrecipes_server)

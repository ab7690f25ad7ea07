zkr_add_test(
  unit_transport
  attempts_test.cpp
  protocol_test.cpp
  request_check_test.cpp
  resolver_test.cpp
  send_buffer_test.cpp
  server_search_test.cpp
  session_test.cpp
  LIBS
  zkrecipes)

zkr_add_test(
  unit_transports
  native_session_test.cpp
  scripted_server.cpp
  transport_close_test.cpp
  transport_request_test.cpp
  transport_servers_test.cpp
  transport_session_test.cpp
  LIBS
  zkrecipes
  zkrecipes_server)

if(ZKRECIPES_HAS_LIBZOOKEEPER)
  target_sources(unit_transport PRIVATE c_watches_test.cpp zk_log_test.cpp)
  target_sources(unit_transports PRIVATE c_transport_close_test.cpp c_transport_servers_test.cpp c_transport_session_test.cpp)
else()
  target_sources(unit_transports PRIVATE no_c_transport_test.cpp)
endif()

# Newer compilers report a counter in transport_close_test.cpp that is never read.
target_compile_options(unit_transports PRIVATE -Wno-unused-but-set-variable)

cmake_minimum_required(VERSION 3.22)
project(zkrecipes_conan_test LANGUAGES CXX)

find_package(zkrecipes CONFIG REQUIRED)
set(clone "${CMAKE_CURRENT_SOURCE_DIR}/../../..")

add_executable(mutex "${clone}/examples/mutex.cpp")
target_link_libraries(mutex PRIVATE zkrecipes::zkrecipes)
# GNU ld lists every library of the link in this file, including the unused ones.
target_link_options(mutex PRIVATE "LINKER:-Map=mutex.map")

add_executable(server server.cpp)
target_link_libraries(server PRIVATE zkrecipes::server)

if(WITH_TLS)
  add_executable(uses_tls "${clone}/test/package/consumer/uses_tls.cpp")
  target_link_libraries(uses_tls PRIVATE zkrecipes::zkrecipes zkrecipes::tls)
endif()

# A project that builds zkrecipes from ZKRECIPES_SOURCE_DIR, and offers a library that depends on it to other projects.
cmake_minimum_required(VERSION 3.22)
project(zkrecipes_exporter LANGUAGES CXX)

set(ZKRECIPES_INSTALL ON)
add_subdirectory("${ZKRECIPES_SOURCE_DIR}" zkrecipes)

add_library(own INTERFACE)
target_link_libraries(own INTERFACE zkrecipes::locks zkrecipes::tls)
install(TARGETS own EXPORT own)
install(EXPORT own DESTINATION lib/cmake/own)
export(EXPORT own FILE own.cmake)

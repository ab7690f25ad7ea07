# A project that uses zkrecipes as its users do. COMPONENTS: the libraries to use, each by a program of its own.
# ZKRECIPES_SOURCE_DIR: added as a folder where set; ZKRECIPES_REPOSITORY: fetched from there; found as a package otherwise.
cmake_minimum_required(VERSION 3.22)
project(zkrecipes_consumer LANGUAGES CXX)

set(needed ${COMPONENTS})
if(COMPONENTS MATCHES "^(tls|kerberos)$")  # what clients have more
  list(APPEND needed zkrecipes)
endif()
set(settings CMAKE_BUILD_TYPE CMAKE_CXX_FLAGS CMAKE_INSTALL_LIBDIR CMAKE_MODULE_PATH CMAKE_PROJECT_VERSION CMAKE_UNITY_BUILD)
foreach(setting IN LISTS settings)
  set(own_${setting} "${${setting}}")
endforeach()
if(ZKRECIPES_SOURCE_DIR)
  add_subdirectory("${ZKRECIPES_SOURCE_DIR}" _deps/zkrecipes-build)
elseif(ZKRECIPES_REPOSITORY)
  include(FetchContent)
  FetchContent_Declare(zkrecipes GIT_REPOSITORY "${ZKRECIPES_REPOSITORY}" GIT_TAG HEAD)
  FetchContent_MakeAvailable(zkrecipes)
else()
  find_package(zkrecipes 0.1 REQUIRED COMPONENTS ${needed})
  if(COMPONENTS MATCHES "^(core|server)$" AND TARGET ZooKeeperMT::ZooKeeperMT)
    message(FATAL_ERROR "zkrecipes::${COMPONENTS} asks for the C client of ZooKeeper, which it does not use")
  endif()
endif()

foreach(setting IN LISTS settings)
  if(NOT "${${setting}}" STREQUAL "${own_${setting}}")
    message(FATAL_ERROR "zkrecipes has changed ${setting} to ${${setting}}")
  endif()
endforeach()

# The names of other libraries remain this project's own.
foreach(other IN ITEMS fmt::fmt asio::asio nlohmann_json::nlohmann_json)
  if(TARGET ${other})
    message(FATAL_ERROR "zkrecipes brings ${other} along")
  endif()
endforeach()

foreach(component IN LISTS COMPONENTS)
  foreach(property IN ITEMS INTERFACE_COMPILE_OPTIONS INTERFACE_COMPILE_DEFINITIONS INTERFACE_LINK_OPTIONS)
    get_target_property(value zkrecipes::${component} ${property})
    if(value AND NOT value MATCHES "_is_here|--push-state")  # these keep TLS and Kerberos in the program
      message(FATAL_ERROR "zkrecipes::${component} forces ${property} on its users: ${value}")
    endif()
  endforeach()
  add_executable(uses_${component} uses_${component}.cpp)
  target_link_libraries(uses_${component} PRIVATE zkrecipes::${component})
  if(COMPONENTS MATCHES "^(tls|kerberos)$")
    target_link_libraries(uses_${component} PRIVATE zkrecipes::zkrecipes)
  endif()
endforeach()

if(COMPONENTS MATCHES "^(zkrecipes|tls)$")
  add_executable(uses_companion uses_companion.cpp)
  target_link_libraries(uses_companion PRIVATE zkrecipes::zkrecipes)
  # An installed static library cannot know where it was moved to, so the program needs the companion next to it.
  get_target_property(kind zkrecipes::zkrecipes TYPE)
  if(zkrecipes_FOUND AND kind STREQUAL "STATIC_LIBRARY")
    add_custom_command(TARGET uses_companion POST_BUILD COMMAND "${CMAKE_COMMAND}" -E copy
                       $<TARGET_FILE:zkrecipes::companion> $<TARGET_FILE_DIR:uses_companion>)
  endif()
endif()

# The opt-in header, which the user brings asio for.
if("zkrecipes" IN_LIST COMPONENTS)
  add_executable(uses_asio uses_asio.cpp)
  target_link_libraries(uses_asio PRIVATE zkrecipes::zkrecipes)
  find_path(boost_asio boost/asio/associator.hpp)
  if(boost_asio)
    add_executable(uses_boost_asio uses_boost_asio.cpp)
    target_link_libraries(uses_boost_asio PRIVATE zkrecipes::zkrecipes)
  endif()
endif()

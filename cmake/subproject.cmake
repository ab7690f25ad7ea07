# Settings for a build inside another project, by FetchContent or add_subdirectory. They apply only to our own directories.

# Most of the time that a file takes to compile goes to headers and templates that its neighbours use too.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
set(CMAKE_UNITY_BUILD_BATCH_SIZE 64)
set(ZKRECIPES_UNITY_GROUPS ON)

# project() and GNUInstallDirs create cache entries, which would change the host's version and the destinations of its install rules.
get_property(new_entries DIRECTORY PROPERTY CACHE_VARIABLES)
list(FILTER new_entries INCLUDE REGEX "^CMAKE_(INSTALL_[A-Z]+DIR$|PROJECT_VERSION)")
list(REMOVE_ITEM new_entries ${host_cache_entries})
foreach(entry IN LISTS new_entries)
  set(${entry} "${${entry}}")
  unset(${entry} CACHE)
endforeach()

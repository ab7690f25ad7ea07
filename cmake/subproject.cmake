# Settings for a build inside another project, by FetchContent or add_subdirectory. They apply only to our own directories.

# Most of the time that a file takes to compile goes to headers and templates that its neighbours use too.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
set(CMAKE_UNITY_BUILD_BATCH_SIZE 64)
set(ZKRECIPES_UNITY_GROUPS ON)

# The libraries are tested and measured with -O2, which compiles sooner than CMake's default. A host's own flags stay as they are.
if(CMAKE_CXX_FLAGS_RELEASE STREQUAL "-O3 -DNDEBUG" AND NOT CMAKE_CXX_FLAGS MATCHES "(^| )-O")
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
endif()
# GCC compiles a large file faster if it collects its garbage less often. The value is in KiB. clang-tidy rejects the flag.
if(NOT CMAKE_CXX_CLANG_TIDY)
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1000000>)
endif()

# A host's warning options apply to our sources too, and with -Werror they would stop its build.
add_compile_options(-w)

# project() and GNUInstallDirs create cache entries, which would change the host's version and the destinations of its install rules.
get_property(new_entries DIRECTORY PROPERTY CACHE_VARIABLES)
list(FILTER new_entries INCLUDE REGEX "^CMAKE_(INSTALL_[A-Z]+DIR$|PROJECT_VERSION)")
list(REMOVE_ITEM new_entries ${host_cache_entries})
foreach(entry IN LISTS new_entries)
  set(${entry} "${${entry}}")
  unset(${entry} CACHE)
endforeach()

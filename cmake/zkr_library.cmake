# zkr_add_library(<target> <exported name> [STATIC])
#   A library, exported as zkrecipes::<exported name>; static unless BUILD_SHARED_LIBS says otherwise. Its files are named by
#   the folders' CMakeLists.txt: sources with target_sources(<target> PRIVATE …), public headers with
#   zkr_public_headers(<target> …).
function(zkr_add_library target name)
  add_library(${target} ${ARGN})
  if(NOT TARGET zkrecipes::${name} AND NOT name IN_LIST ZKRECIPES_LEFT_OUT)
    add_library(zkrecipes::${name} ALIAS ${target})
  endif()
  set_target_properties(
    ${target}
    PROPERTIES
      EXPORT_NAME ${name}
      POSITION_INDEPENDENT_CODE ON
      CXX_EXTENSIONS OFF
      DEFINE_SYMBOL ""  # both kinds are compiled alike, so that ccache serves the second
      VERSION ${PROJECT_VERSION}
      SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_compile_options(${target} PRIVATE -fno-semantic-interposition)  # nobody replaces our functions: they may be inlined
  # This saves a fifth of the time to compile, but doubles that of a simulation. The other targets keep their flags, so ccache shares them.
  if(ZKRECIPES_QUICK_LIBRARIES)
    target_compile_options(${target} PRIVATE -Og)
  endif()
  zkr_private_includes(${target})
  target_include_directories(${target} PUBLIC "$<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>")
  # A project that adds this folder builds what it links.
  if(NOT PROJECT_IS_TOP_LEVEL AND NOT ZKRECIPES_INSTALL)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()

  get_target_property(kind ${target} TYPE)
  if(kind STREQUAL "SHARED_LIBRARY")
    set(symbols "${PROJECT_BINARY_DIR}/exported.map")
    configure_file("${PROJECT_SOURCE_DIR}/cmake/exported.map.in" "${symbols}" @ONLY)
    set_target_properties(${target} PROPERTIES LINK_DEPENDS "${symbols}")
    target_link_options(${target} PRIVATE "LINKER:--version-script=${symbols}" LINKER:--no-undefined)
    target_link_options(${target} PRIVATE LINKER:-z,nodelete)  # A name lookup cannot be interrupted, so it can outlast dlclose.
    if(ZKRECIPES_LINKS_WITH_MOLD)
      target_link_options(${target} PRIVATE -fuse-ld=bfd)  # of patterns that match, mold takes the first and ld the last
    endif()
  endif()
endfunction()

# zkr_public_headers(<target> <file>…): files relative to include/zkrecipes.
function(zkr_public_headers target)
  list(TRANSFORM ARGN PREPEND zkrecipes/)
  set_property(TARGET ${target} APPEND PROPERTY ZKR_PUBLIC_HEADERS ${ARGN})
endfunction()

# zkr_use_headers(<target> <library>…): libraries that are headers only. They are not linked, so that nobody who uses the target
# has to know them, or to have the same ones.
function(zkr_use_headers target)
  foreach(library IN LISTS ARGN)
    target_include_directories(${target} SYSTEM PRIVATE "$<TARGET_PROPERTY:${library},INTERFACE_INCLUDE_DIRECTORIES>")
    target_compile_definitions(${target} PRIVATE "$<TARGET_PROPERTY:${library},INTERFACE_COMPILE_DEFINITIONS>")
  endforeach()
endfunction()

# Our own private headers are included as "core/x.hpp" (below src) and "recipes/x/y.hpp" (below the project).
function(zkr_private_includes target)
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}/src" "${PROJECT_SOURCE_DIR}")
endfunction()

# zkr_unity_group(<target> <name> [JOINS <earlier group>])
#   If ZKRECIPES_UNITY_GROUPS is on, a unity build compiles the sources that the target has gained since the last call as one file.
#   Unlike a batch, such a group stays the same if another group gains a file. Each group instantiates the same templates again, so the
#   presets for a first build (ZKRECIPES_QUICK_TOOL) add the sources to the group that JOINS names instead.
function(zkr_unity_group target name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" JOINS "")
  if(arg_JOINS AND ZKRECIPES_QUICK_TOOL)
    set(name ${arg_JOINS})
  endif()
  if(NOT ZKRECIPES_UNITY_GROUPS)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  foreach(source IN LISTS sources)
    get_source_file_property(group "${source}" TARGET_DIRECTORY ${target} UNITY_GROUP)
    if(NOT group)
      set_source_files_properties("${source}" TARGET_DIRECTORY ${target} PROPERTIES UNITY_GROUP ${name})
    endif()
  endforeach()
endfunction()

# zkr_split_unity_groups(<target>…)
#   Divides each group into pieces of at most CMAKE_UNITY_BUILD_BATCH_SIZE sources. A batch could join the sources of two groups, whose
#   file-local names may clash.
function(zkr_split_unity_groups)
  foreach(target IN LISTS ARGN)
    if(NOT TARGET ${target})
      continue()
    endif()
    get_target_property(directory ${target} SOURCE_DIR)
    get_target_property(sources ${target} SOURCES)
    list(FILTER sources INCLUDE REGEX "\\.cpp$")
    foreach(source IN LISTS sources)
      cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY "${directory}")
      get_source_file_property(group "${source}" TARGET_DIRECTORY ${target} UNITY_GROUP)
      if(group)
        list(LENGTH sources_of_${target}_${group} position)
        list(APPEND sources_of_${target}_${group} "${source}")
        math(EXPR piece "${position} / ${CMAKE_UNITY_BUILD_BATCH_SIZE}")
        set_source_files_properties("${source}" TARGET_DIRECTORY ${target} PROPERTIES UNITY_GROUP ${group}_${piece})
      endif()
    endforeach()
  endforeach()
endfunction()

# Checks which targets find_package defines: all of them, except for the components in MISSING. ARGUMENTS go to find_package.
cmake_minimum_required(VERSION 3.22)
project(all_targets LANGUAGES CXX)

find_package(zkrecipes REQUIRED ${ARGUMENTS})

foreach(component IN ITEMS core zkrecipes client locks server testing tls kerberos prometheus)
  if(component IN_LIST MISSING AND (TARGET zkrecipes::${component} OR zkrecipes_${component}_FOUND))
    message(FATAL_ERROR "find_package reports zkrecipes::${component}, which should be missing")
  elseif(NOT component IN_LIST MISSING AND NOT (TARGET zkrecipes::${component} AND zkrecipes_${component}_FOUND))
    message(FATAL_ERROR "find_package does not define zkrecipes::${component}")
  endif()
endforeach()
if(CMAKE_MODULE_PATH)
  message(FATAL_ERROR "find_package has changed CMAKE_MODULE_PATH to ${CMAKE_MODULE_PATH}")
endif()

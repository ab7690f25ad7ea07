# Sets ZKRECIPES_HAS_LIBZOOKEEPER to whether this build has the libzookeeper transport. The result depends on the option
# ZKRECIPES_WITH_LIBZOOKEEPER, and on whether libzookeeper-mt is installed.

string(TOUPPER "${ZKRECIPES_WITH_LIBZOOKEEPER}" libzookeeper_choice)
if(NOT libzookeeper_choice MATCHES "^(AUTO|ON|OFF|TRUE|FALSE|YES|NO|1|0)$")
  message(FATAL_ERROR "ZKRECIPES_WITH_LIBZOOKEEPER is '${ZKRECIPES_WITH_LIBZOOKEEPER}'; it must be ON, OFF or AUTO")
endif()

set(ZKRECIPES_HAS_LIBZOOKEEPER OFF)
if(libzookeeper_choice)
  find_package(ZooKeeperMT QUIET GLOBAL)
  if(ZooKeeperMT_FOUND)
    set(ZKRECIPES_HAS_LIBZOOKEEPER ON)
  elseif(libzookeeper_choice STREQUAL "AUTO")
    message(STATUS "libzookeeper-mt was not found, so zkrecipes will have only its native transport")
  else()
    message(FATAL_ERROR "ZKRECIPES_WITH_LIBZOOKEEPER is ON, but libzookeeper-mt was not found. Install it (on Debian, "
                        "libzookeeper-mt-dev), or set the option to OFF to build only the native transport.")
  endif()
endif()

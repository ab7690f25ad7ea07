# Finds MIT Kerberos (Debian: libkrb5-dev, which has no CMake config) and defines GSSAPI::GSSAPI. Used by logins by Kerberos only.

find_path(GSSAPI_INCLUDE_DIR gssapi/gssapi_krb5.h)
find_library(GSSAPI_LIBRARY gssapi_krb5)
find_library(GSSAPI_KRB5_LIBRARY krb5)
mark_as_advanced(GSSAPI_INCLUDE_DIR GSSAPI_LIBRARY GSSAPI_KRB5_LIBRARY)

include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(GSSAPI REQUIRED_VARS GSSAPI_LIBRARY GSSAPI_KRB5_LIBRARY GSSAPI_INCLUDE_DIR)

if(GSSAPI_FOUND AND NOT TARGET GSSAPI::GSSAPI)
  add_library(GSSAPI::GSSAPI UNKNOWN IMPORTED)
  set_target_properties(GSSAPI::GSSAPI PROPERTIES IMPORTED_LOCATION "${GSSAPI_LIBRARY}" INTERFACE_INCLUDE_DIRECTORIES
                                                                                          "${GSSAPI_INCLUDE_DIR}")
  set_property(TARGET GSSAPI::GSSAPI PROPERTY INTERFACE_LINK_LIBRARIES "${GSSAPI_KRB5_LIBRARY}")
endif()

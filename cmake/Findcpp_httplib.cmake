# Finds cpp-httplib and defines httplib::httplib, which only the tool uses. The library comes in two forms: compiled (Debian's
# libcpp-httplib-dev, which has no CMake config), or as a single header that includes the implementation.

find_path(cpp_httplib_INCLUDE_DIR httplib.h)
set(cpp_httplib_required cpp_httplib_INCLUDE_DIR)
set(cpp_httplib_header_only "")
if(cpp_httplib_INCLUDE_DIR)
  file(STRINGS "${cpp_httplib_INCLUDE_DIR}/httplib.h" cpp_httplib_header_only REGEX "^inline bool Server::" LIMIT_COUNT 1)
endif()
if(NOT cpp_httplib_header_only)
  find_library(cpp_httplib_LIBRARY cpp-httplib)
  list(PREPEND cpp_httplib_required cpp_httplib_LIBRARY)
endif()
mark_as_advanced(${cpp_httplib_required})

include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(cpp_httplib REQUIRED_VARS ${cpp_httplib_required})

if(cpp_httplib_FOUND AND NOT TARGET httplib::httplib)
  find_package(Threads REQUIRED)
  add_library(httplib::httplib INTERFACE IMPORTED)
  target_include_directories(httplib::httplib INTERFACE "${cpp_httplib_INCLUDE_DIR}")
  target_link_libraries(httplib::httplib INTERFACE Threads::Threads)
  if(NOT cpp_httplib_header_only)
    find_package(OpenSSL REQUIRED)
    # Debian builds it with this definition, on which the layout of its types depends.
    target_compile_definitions(httplib::httplib INTERFACE CPPHTTPLIB_OPENSSL_SUPPORT)
    target_link_libraries(httplib::httplib INTERFACE "${cpp_httplib_LIBRARY}" OpenSSL::SSL)
  endif()
endif()

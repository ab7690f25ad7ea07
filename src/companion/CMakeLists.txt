# The program that closes the session of a dead process; see docs/design/companion.md.
add_executable(zkrecipes_companion main.cpp prepare_tls.cpp)
add_executable(zkrecipes::companion ALIAS zkrecipes_companion)
set_target_properties(
  zkrecipes_companion
  PROPERTIES
    OUTPUT_NAME zkr-companion
    RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}$<0:>"  # a generator expression prevents a subdirectory per configuration
    CXX_EXTENSIONS OFF)
zkr_private_includes(zkrecipes_companion)
target_link_libraries(zkrecipes_companion PRIVATE zkrecipes::client $<TARGET_NAME_IF_EXISTS:zkrecipes_tls>
                                                  $<TARGET_NAME_IF_EXISTS:zkrecipes_kerberos>)
if(TARGET zkrecipes_tls)
  target_compile_definitions(zkrecipes_companion PRIVATE ZKRECIPES_COMPANION_HAS_TLS)
  target_link_libraries(zkrecipes_companion PRIVATE OpenSSL::SSL)
endif()
if(BUILD_SHARED_LIBS)
  cmake_path(RELATIVE_PATH CMAKE_INSTALL_FULL_LIBDIR BASE_DIRECTORY "${companion_directory}" OUTPUT_VARIABLE to_libraries)
  set_property(TARGET zkrecipes_companion APPEND PROPERTY INSTALL_RPATH "$ORIGIN/${to_libraries}")
endif()

# An overlay port that builds this clone: vcpkg install zkrecipes --overlay-ports=packaging/vcpkg
# The dependencies are system packages, all of which are in Debian.
#
# This port has never been run with vcpkg; docs/install.md says what has been checked.
message(WARNING "zkrecipes depends on system libraries. On Debian: apt install libasio-dev libfmt-dev nettle-dev "
                "nlohmann-json3-dev zlib1g-dev")

cmake_path(SET SOURCE_PATH NORMALIZE "${CMAKE_CURRENT_LIST_DIR}/../..")

vcpkg_cmake_configure(
  SOURCE_PATH "${SOURCE_PATH}"
  OPTIONS
    -DZKRECIPES_BUILD_TESTS=OFF
    -DZKRECIPES_BUILD_EXAMPLES=OFF
    -DZKRECIPES_BUILD_TOOL=OFF
    -DZKRECIPES_BUILD_BENCH=OFF
    -DZKRECIPES_WITH_LIBZOOKEEPER=OFF
    -DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON
    -DCMAKE_DISABLE_FIND_PACKAGE_GSSAPI=ON
    -DCMAKE_DISABLE_FIND_PACKAGE_cctz=ON
    -DCMAKE_DISABLE_FIND_PACKAGE_prometheus-cpp=ON)
vcpkg_cmake_install()
vcpkg_cmake_config_fixup(CONFIG_PATH lib/cmake/zkrecipes)
vcpkg_fixup_pkgconfig()
file(REMOVE_RECURSE "${CURRENT_PACKAGES_DIR}/debug/include")
vcpkg_install_copyright(FILE_LIST "${SOURCE_PATH}/LICENSE")

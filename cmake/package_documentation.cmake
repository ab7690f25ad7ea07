# The documentation in the Debian packages: a copyright file in each, and the site and the examples in zkrecipes-doc.
# packages.cmake includes this file after it has named the packages.
#
# A plain `cmake --install` skips these rules, because the site exists only after scripts/docs has run.

foreach(component IN ITEMS libraries development companion tool server documentation)
  string(TOUPPER ${component} key)
  install(
    FILES packaging/debian/copyright
    DESTINATION "${CMAKE_INSTALL_DATAROOTDIR}/doc/${CPACK_DEBIAN_${key}_PACKAGE_NAME}"
    COMPONENT ${component}
    EXCLUDE_FROM_ALL)
endforeach()

install(
  FILES CHANGELOG.md
  DESTINATION "${CMAKE_INSTALL_DATAROOTDIR}/doc/${CPACK_DEBIAN_DOCUMENTATION_PACKAGE_NAME}"
  RENAME NEWS
  COMPONENT documentation
  EXCLUDE_FROM_ALL)

# The examples' CMakeLists.txt works only as a part of this project.
install(
  DIRECTORY build/docs/html examples
  DESTINATION "${CMAKE_INSTALL_DATAROOTDIR}/doc/${CPACK_DEBIAN_DOCUMENTATION_PACKAGE_NAME}"
  COMPONENT documentation
  EXCLUDE_FROM_ALL
  PATTERN CMakeLists.txt EXCLUDE)

zkr_add_test(compatibility opens_test.cpp LIBS zkrecipes zkrecipes_server)
target_compile_definitions(compatibility PRIVATE "ZKR_FILES=\"${CMAKE_CURRENT_SOURCE_DIR}\"")

if(TARGET zkr)
  math(EXPR timeout "180 * ${ZKRECIPES_TEST_TIME_FACTOR}")
  foreach(name IN ITEMS tool recipe lasting)
    zkr_add_unittest(compatibility.${name} ${name}_test.py $<TARGET_FILE:zkr>)
    set_tests_properties(compatibility.${name} PROPERTIES LABELS compatibility COST 10 TIMEOUT ${timeout} ENVIRONMENT
                                                          "PYTHONPATH=${PROJECT_SOURCE_DIR}/test/support")
  endforeach()
endif()

zkr_add_unittest(compatibility.slowdown slowdown_test.py)
set_tests_properties(compatibility.slowdown PROPERTIES LABELS compatibility TIMEOUT 120)

if(ZKRECIPES_INSTALL)
  zkr_add_unittest(compatibility.version version_test.py "${CMAKE_COMMAND}" "${PROJECT_BINARY_DIR}/zkrecipesConfigVersion.cmake")
  set_tests_properties(compatibility.version PROPERTIES LABELS compatibility TIMEOUT 120)
endif()

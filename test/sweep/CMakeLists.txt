# The engine and the table do not depend on GoogleTest.
add_library(
  zkr_sweep STATIC
  faults.cpp
  party.cpp
  scene.cpp
  sweep.cpp
  rows/caches.cpp
  rows/client.cpp
  rows/elections.cpp
  rows/jobs.cpp
  rows/locks.cpp
  rows/partitions.cpp
  rows/queues.cpp
  rows/registrations.cpp
  rows/reservations.cpp
  rows/rows.cpp
  rows/values.cpp)
set_target_properties(zkr_sweep PROPERTIES EXCLUDE_FROM_ALL TRUE)
# These check the guarantees after every event of the simulation.
set_source_files_properties(party.cpp scene.cpp PROPERTIES COMPILE_OPTIONS -O1)
target_include_directories(zkr_sweep PRIVATE $<TARGET_PROPERTY:zkr_test_support,INTERFACE_INCLUDE_DIRECTORIES>)
target_link_libraries(zkr_sweep PUBLIC zkrecipes_testing fmt::fmt)

zkr_add_test(sweep ONE_THREAD checks_test.cpp sweep_test.cpp LIBS zkr_sweep zkrecipes_testing TIMEOUT 600)

if(TARGET sweep)
  if(TARGET zkr)
    set(tool $<TARGET_FILE:zkr>)
  endif()
  add_test(NAME sweep.table COMMAND Python3::Interpreter -B "${CMAKE_CURRENT_SOURCE_DIR}/check_table.py" "${PROJECT_SOURCE_DIR}"
                                    $<TARGET_FILE:sweep> ${tool})
  zkr_add_unittest(sweep.table_self_test check_table_test.py)
  set_tests_properties(sweep.table sweep.table_self_test PROPERTIES LABELS sweep TIMEOUT 60)
endif()

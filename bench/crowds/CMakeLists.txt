# scripts/compare-release copies this directory into the previous release, so its code must compile there too.
if(TARGET asio::asio AND asio_VERSION VERSION_GREATER_EQUAL 1.22)
  add_executable(bench_crowd crowd.cpp groups.cpp locks.cpp queues.cpp trees.cpp values.cpp)
  # With -I, the script bench/compare would hide the standard header of that name.
  target_compile_options(bench_crowd PRIVATE "-iquote${PROJECT_SOURCE_DIR}/bench")
  target_link_libraries(bench_crowd PRIVATE zkrecipes asio::asio)
  target_compile_options(bench_crowd PRIVATE -O0)  # It counts and does not time, so it may compile quickly.
  set_target_properties(bench_crowd PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bench")
endif()

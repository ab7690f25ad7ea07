# What is fuzzed. The preset fuzz makes libFuzzer programs of it, which scripts/fuzz runs for as long as one likes; other builds
# make tests, which play what was learned so far (corpus/).
if(NOT ZKRECIPES_BUILD_FUZZERS)
  # clang's header, alone: the rest of its folder is not for other compilers.
  find_path(FuzzedDataProvider_DIR FuzzedDataProvider.h PATHS /usr/lib/clang/14/include/fuzzer NO_DEFAULT_PATH)
  if(NOT FuzzedDataProvider_DIR)
    message(STATUS "No tests of the fuzzers' corpora: they need libclang-common-14-dev (scripts/setup --dev)")
    return()
  endif()
  file(COPY "${FuzzedDataProvider_DIR}/FuzzedDataProvider.h" DESTINATION "${CMAKE_CURRENT_BINARY_DIR}/clang/fuzzer")
endif()

function(zkr_add_fuzzer name)
  add_executable(fuzz_${name} ${name}_fuzz.cpp ${ARGN})
  target_include_directories(fuzz_${name} PRIVATE "${PROJECT_SOURCE_DIR}/src" "${PROJECT_SOURCE_DIR}/test")
  target_link_libraries(fuzz_${name} PRIVATE zkrecipes_server fmt::fmt)
  if(ZKRECIPES_BUILD_FUZZERS)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  else()
    target_sources(fuzz_${name} PRIVATE replay.cpp)
    target_include_directories(fuzz_${name} SYSTEM PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/clang")
    add_test(NAME fuzz.${name} COMMAND fuzz_${name} "${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}")
    set(labels fuzz)
    zkr_label_if_quick(fuzz_${name} labels)
    set_tests_properties(fuzz.${name} PROPERTIES LABELS "${labels}" TIMEOUT 300)
  endif()
endfunction()

zkr_add_fuzzer(frames ../differential/random_requests.cpp)
zkr_add_fuzzer(log loaded_state.cpp ../server/memory_file.cpp ../server/storage_workload.cpp)
zkr_add_fuzzer(sasl)
zkr_add_fuzzer(snapshot loaded_state.cpp ../server/memory_file.cpp ../server/storage_workload.cpp)
zkr_add_fuzzer(zoo_cfg)

zkr_add_fuzzer(tool_files)
target_include_directories(fuzz_tool_files PRIVATE "${PROJECT_SOURCE_DIR}")
target_link_libraries(fuzz_tool_files PRIVATE zkrecipes nlohmann_json::nlohmann_json)
if(TARGET zkr_cli)
  target_link_libraries(fuzz_tool_files PRIVATE zkr_cli)
else()  # the preset fuzz does not build the tool
  set(parsers
      common/acl_text.cpp
      common/stat_text.cpp
      common/text.cpp
      common/text_table.cpp
      files/defaults_text.cpp
      files/dotenv.cpp
      files/input_file.cpp
      files/json_text.cpp
      files/line_reader.cpp
      nodes/config_file.cpp
      nodes/config_json.cpp
      status/job_status.cpp
      status/lock_status.cpp
      status/recognition.cpp
      status/znode_reads.cpp
      trees/node_line.cpp
      views/history_text.cpp)
  list(TRANSFORM parsers PREPEND "${PROJECT_SOURCE_DIR}/src/cli/")
  target_sources(fuzz_tool_files PRIVATE ${parsers})
endif()

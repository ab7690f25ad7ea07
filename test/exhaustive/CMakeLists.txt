find_package(CLI11 REQUIRED)

add_library(zkr_exhaustive STATIC EXCLUDE_FROM_ALL search.cpp small_world.cpp small_world_digest.cpp small_world_messages.cpp)
target_link_libraries(zkr_exhaustive PUBLIC zkr_test_machines PRIVATE zkr_test_support)
# The search is worth as much as it is fast.
target_compile_options(zkr_exhaustive PRIVATE -O2)

zkr_add_test(exhaustive_machines ONE_THREAD exhaustive_test.cpp LIBS zkr_exhaustive TIMEOUT 300)

add_executable(exhaustive_search EXCLUDE_FROM_ALL search_main.cpp)
target_link_libraries(exhaustive_search PRIVATE zkr_exhaustive zkr_test_support CLI11::CLI11)
zkr_link_optimised_first(exhaustive_search zkr_exhaustive)

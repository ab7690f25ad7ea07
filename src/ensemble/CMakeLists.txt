# Starts and queries Apache ZooKeeper servers. The tool and the testing library both link these objects.
add_library(zkr_ensembles OBJECT apache_ensemble.cpp apache_installation.cpp data_comparison.cpp ensemble_member.cpp
                                 four_letter_query.cpp host_lookup.cpp lost_member.cpp member_config.cpp member_process.cpp
                                 member_status.cpp)
set_target_properties(zkr_ensembles PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_EXTENSIONS OFF EXCLUDE_FROM_ALL ON)
target_include_directories(zkr_ensembles PUBLIC "${PROJECT_SOURCE_DIR}/include")
zkr_private_includes(zkr_ensembles)
target_link_libraries(zkr_ensembles PRIVATE zkrecipes_core fmt::fmt-header-only)

target_sources(
  zkrecipes
  PRIVATE
    group_machine.cpp
    group_records.cpp
    member_claims.cpp
    member_hub.cpp
    member_machine.cpp
    partition_admin.cpp
    partition_group.cpp
    partition_map.cpp
    planner.cpp
    planner_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/partition_group.hpp
  recipes/partition_map.hpp)

target_sources(
  zkrecipes
  PRIVATE
    barrier.cpp
    barrier_change_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/barrier.hpp)

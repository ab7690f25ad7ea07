target_sources(
  zkrecipes
  PRIVATE
    barrier.cpp)

zkr_public_headers(
  zkrecipes
  recipes/barrier.hpp)

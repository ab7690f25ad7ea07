target_sources(zkrecipes_locks PRIVATE held_locks.cpp multi_lock.cpp)

zkr_public_headers(
  zkrecipes
  recipes/multi_lock.hpp)

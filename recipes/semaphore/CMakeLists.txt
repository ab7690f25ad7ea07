target_sources(zkrecipes_locks PRIVATE semaphore.cpp semaphore_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/semaphore.hpp)

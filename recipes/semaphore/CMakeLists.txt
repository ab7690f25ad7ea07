target_sources(zkrecipes_locks PRIVATE room.cpp semaphore.cpp semaphore_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/semaphore.hpp)

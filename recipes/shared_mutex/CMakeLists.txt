target_sources(zkrecipes_locks PRIVATE shared_mutex.cpp shared_mutex_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/shared_mutex.hpp)

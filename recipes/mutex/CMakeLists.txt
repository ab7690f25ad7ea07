target_sources(
  zkrecipes_locks
  PRIVATE
    cohort.cpp
    lockable_mutex.cpp
    mutex.cpp
    reservation.cpp
    reserve_machine.cpp
    revocation.cpp)

zkr_public_headers(
  zkrecipes
  recipes/lockable_mutex.hpp
  recipes/mutex.hpp)

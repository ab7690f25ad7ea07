target_sources(
  zkrecipes_locks
  PRIVATE
    cohort.cpp
    lockable_mutex.cpp
    mutex.cpp
    release_machine.cpp
    reservation.cpp
    reserve_machine.cpp
    revocation.cpp
    step_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/lockable_mutex.hpp
  recipes/mutex.hpp)

target_sources(
  zkrecipes_locks
  PRIVATE
    claim_election.cpp
    claim_election_machine.cpp)

zkr_public_headers(
  zkrecipes
  recipes/claim_election.hpp)

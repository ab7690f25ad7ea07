#pragma once

#include "cli/run/any_election.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// Where a holder has its znode.
enum class holder_place {
  queue,   ///< Among the children of the path, for a lock or an election.
  leases,  ///< Below `leases`, for a semaphore.
  claim,   ///< At the path itself, which therefore has no other users.
};

/// Looks for a live contender on the same path that the recipe has not waited for: one with an unknown name, a semaphore
/// beside a lock, or the reverse. Call it after the grant. Of two processes that do so, at least one then sees the other.
///
/// @par Errors  invalid_state, with a detail for the user, if there is such a contender. Also the errors of requests.
[[nodiscard]] result<void> check_for_rivals(operations on, const contender_options& own, holder_place place,
                                            const call_options& wait);

}  // namespace zkr::cli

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

/// Looks for a live contender of another library on the same path. If its znode's name matches none of the recipe's patterns,
/// the recipe ignores it, and both could hold the lock at once. Call this function after acquiring. The recipes themselves
/// detect a semaphore and a lock that share a path.
///
/// @par Errors  invalid_state, with a detail for the user, if there is such a contender. Also the errors of requests.
[[nodiscard]] result<void> check_for_rivals(operations on, const contender_options& own, holder_place place,
                                            const call_options& wait);

}  // namespace zkr::cli

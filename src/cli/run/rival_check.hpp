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

/// Looks for a live contender of another library on the same path. The recipe does not wait for a znode whose name matches
/// none of its patterns, so that contender could hold the lock at the same time. Call this function after acquiring. It does
/// not check whether a semaphore and a lock share the path, because the recipes detect that themselves.
///
/// @par Errors  invalid_state, with a detail for the user, if there is such a contender. Also the errors of requests.
[[nodiscard]] result<void> check_for_rivals(operations on, const contender_options& own, holder_place place,
                                            const call_options& wait);

}  // namespace zkr::cli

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

/// Looks for a live contender on the same path that the recipe has not waited for, because its name is unknown. Call it
/// after the grant. The recipes themselves find a semaphore beside a lock.
///
/// @par Errors  invalid_state, with a detail for the user, if there is such a contender. Also the errors of requests.
[[nodiscard]] result<void> check_for_rivals(operations on, const contender_options& own, holder_place place,
                                            const call_options& wait);

}  // namespace zkr::cli

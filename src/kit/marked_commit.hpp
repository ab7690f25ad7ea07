#pragma once

#include <vector>

#include "zkrecipes/operations.hpp"

namespace zkr::detail {

/// Commits `writes` at most once, together with a write of a UUID to `marker`. The results are those of
/// settled_machine::commit_once(), so the last one is the marker's. `done` runs on the client's step strand.
void start_marked_commit(const operations& client, transaction writes, const created& marker,
                         handler<std::vector<transaction_result>> done, call_options wait);

}  // namespace zkr::detail

#pragma once

#include "cli/transfer/importer.hpp"

namespace zkr::cli {

/// Checks that `work` does not mix a work queue with another state of a queue that the target already has. The head and the tail
/// of the result would not fit its tasks. A move also fails if the target has one of its tasks, which may only look the same.
/// @par Errors  invalid_state: its detail names the queue and says what to do.
[[nodiscard]] result<void> check_queue_merges(importer& work);

}  // namespace zkr::cli

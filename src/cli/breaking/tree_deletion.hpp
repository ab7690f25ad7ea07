#pragma once

#include <cstdint>
#include <functional>

#include "cli/breaking/tree_scan.hpp"

namespace zkr::cli {

/// Deletes the znodes that a scan has found, many in one transaction, and no others. The ephemeral znodes and their ancestors go
/// last and together, so that their owners have no time to create them again. Those of `own_session` go after the others.
///
/// @param is_stopped Called between transactions. If it returns true, the function fails with `cancelled`.
/// @return False if the tree has changed, so that a part of it may be left.
[[nodiscard]] result<bool> delete_scanned(const operations& on, const scanned_tree& tree, std::int64_t own_session,
                                          const std::function<bool()>& is_stopped);

}  // namespace zkr::cli

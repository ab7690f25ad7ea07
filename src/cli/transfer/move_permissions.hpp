#pragma once

#include "cli/transfer/live_tree.hpp"
#include "cli/transfer/location.hpp"

namespace zkr::cli {

/// Finds out whether remove_unchanged() will have the permissions for the source of a move. It changes nothing.
/// @par Errors  no_auth: the path is a znode that this client cannot delete safely. Also the errors of requests.
[[nodiscard]] result<void> check_move_permissions(const tree_end& from, const live_tree& tree);

}  // namespace zkr::cli

#pragma once

#include "cli/transfer/importer.hpp"

namespace zkr::cli {

/// Checks, after `work.look()`, that the copy would not weaken the target's protection. Without --allow-open, no copy
/// may give world:anyone more permissions than the znode that it replaces, or than the existing tree in which it is
/// created. Parents that the source lacks, and imported lines without an ACL, get the open ACL, so they must not be
/// created in a protected tree.
/// @par Errors  invalid_state: the detail names the znode, and says what to do.
result<void> check_open_znodes(const importer& work);

}  // namespace zkr::cli

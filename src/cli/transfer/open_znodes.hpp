#pragma once

#include "cli/transfer/importer.hpp"

namespace zkr::cli {

/// Checks, after `work.look()`, that the copy would not weaken the target's protection. Unless the target allows that,
/// no copy may give world:anyone more permissions than the znode that it replaces, or than the tree that it joins. A
/// missing parent or a line without an ACL must not become an open znode beside a protected one.
/// @par Errors  invalid_state: the detail names the znode, and says what to do.
result<void> check_open_znodes(const importer& work);

}  // namespace zkr::cli

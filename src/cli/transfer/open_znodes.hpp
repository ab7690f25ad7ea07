#pragma once

#include "cli/transfer/importer.hpp"

namespace zkr::cli {

/// The source has no ACL for a missing parent or for a line without one, so the importer gives such a znode the open ACL.
/// This checks, after `work` has looked, that none of them would lie below a protected znode, and that no missing parent would
/// lie directly above one.
/// @par Errors  invalid_state: the detail names the znode, and says what to do.
result<void> check_open_znodes(const importer& work);

}  // namespace zkr::cli

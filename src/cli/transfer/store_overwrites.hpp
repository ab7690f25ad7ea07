#pragma once

#include "cli/transfer/importer.hpp"

namespace zkr::cli {

/// Checks that `work` overwrites a configuration store only with another store, as a restore from a copy does.
/// @par Errors  invalid_state: its detail names the store and says what to do.
[[nodiscard]] result<void> check_store_overwrites(importer& work);

}  // namespace zkr::cli

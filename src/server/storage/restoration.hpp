#pragma once

#include <cstdint>

#include "server/state/database.hpp"
#include "server/storage/data_folder.hpp"
#include "server/storage/recovery.hpp"

// Point-in-time recovery from the files in a data directory.
namespace zkr::backend {

/// Loads the state right after `zxid`, which must be that of a logged transaction or of a snapshot. Later damage is
/// ignored, and no file is changed.
///
/// Fails with io_error if a needed file is damaged, or if the files do not go back that far. The error then names the
/// earliest possible zxid.
result<recovered> load_moment(const data_folder& from, std::int64_t zxid, database& into);

}  // namespace zkr::backend

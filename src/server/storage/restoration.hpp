#pragma once

#include <cstdint>

#include "server/state/database.hpp"
#include "server/storage/data_folder.hpp"
#include "server/storage/recovery.hpp"

// The state of an earlier moment, from what a folder still holds of it.
namespace zkr::backend {

/// Loads the state right after a transaction. Damage behind it does not matter. No file is changed.
///
/// @param zxid  one of the logs, or a snapshot's.
/// @par Errors  io_error: snapshots and logs do not reach back so far, and from where on they do; or what is damaged.
result<recovered> load_moment(const data_folder& from, std::int64_t zxid, database& into);

}  // namespace zkr::backend

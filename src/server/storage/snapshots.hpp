#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/state/database.hpp"
#include "server/storage/data_folder.hpp"

namespace zkr::backend {

/// Writes a snapshot of this state; it is on the disk, under its name, when this returns.
result<void> save_snapshot(const data_folder& to, const database& state);

/// Writes a snapshot of this state under a name that a starting server ignores, and returns its path.
result<std::string> save_snapshot_aside(const data_folder& to, const database& state);

/// Returns the paths of the snapshots that `save_snapshot_aside` has written.
[[nodiscard]] std::vector<std::string> snapshots_aside(const data_folder& in);

/// Makes a snapshot as of `zxid` out of the files: of the snapshot before it and the logs since, which must be complete.
/// The state is a copy of its own, so the service goes on meanwhile, and the snapshot is exact; that it can be made shows
/// that what it is made of can be read.
result<void> snapshot_from_files(const data_folder& in, std::int64_t zxid);

/// Removes snapshots but for the newest `keep`, and the logs that none of those needs.
/// @param keep  > 0. Snapshots that are not complete do not count.
/// @param last  The zxid of the snapshot that was just made. Files with a later name, such as a dated copy, do not count either.
result<void> remove_old_files(const data_folder& in, std::size_t keep, std::int64_t last);

/// A start reads the last log before its snapshot. Renames that log if it is damaged, given a complete snapshot of `zxid`.
result<void> set_damaged_logs_aside(const data_folder& in, std::int64_t zxid);

}  // namespace zkr::backend

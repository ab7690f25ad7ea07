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

/// Writes a snapshot of this state under an unused name that no server loads, and returns its path.
result<std::string> save_snapshot_aside(const data_folder& to, const database& state);

/// Fails if the directory has a file from `save_snapshot_aside`. The error gives the commands with which the operator
/// chooses between that file and the others. Otherwise, returns a warning for each snapshot that release 0.2 has set aside.
result<std::vector<std::string>> check_snapshots_aside(const data_folder& in);

/// Makes a snapshot as of `zxid` out of the files: of the snapshot before it and the logs since, which must be complete.
/// The state is a copy of its own, so the service goes on meanwhile, and the snapshot is exact; that it can be made shows
/// that what it is made of can be read.
/// @param has_loaded  If it is not null, it is set once the files have proved complete.
result<void> snapshot_from_files(const data_folder& in, std::int64_t zxid, bool* has_loaded = nullptr);

/// Removes snapshots but for the newest `keep`, and the logs that none of those needs. A file whose name no server
/// writes, such as snapshot.1f.bak, stays and does not count.
/// @param keep  > 0. Snapshots that are not complete do not count.
/// @param last  The zxid of the snapshot that was just made or loaded. Files with a later name, such as a dated copy,
///              do not count either.
result<void> remove_old_files(const data_folder& in, std::size_t keep, std::int64_t last);

/// Removes the oldest files until there is space for a snapshot of `state` and for a request. Returns their number.
/// @param loaded  The zxid of the snapshot from which `state` was loaded. It stays, and so do all later transactions.
result<std::size_t> make_space(const data_folder& in, const database& state, std::int64_t loaded);

struct disk_usage {
  std::size_t snapshots = 0;
  std::uint64_t bytes = 0;  ///< The size of the snapshots and logs.
};
/// Measures as many of the snapshots and logs as can be listed.
[[nodiscard]] disk_usage measure_files(const data_folder& in);

}  // namespace zkr::backend

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/state/database.hpp"
#include "server/storage/data_folder.hpp"

namespace zkr::backend {

/// Writes a snapshot of this state. On success, it is on disk under its final name.
result<void> save_snapshot(const data_folder& to, const database& state);

/// Writes a snapshot of this state under an unused name that no server loads, and returns its path.
result<std::string> save_snapshot_aside(const data_folder& to, const database& state);

/// Fails if the directory has a snapshot from `save_snapshot_aside`. The error tells the operator how to keep either that
/// snapshot or the regular files. On success, returns a warning for each snapshot that release 0.2 has set aside.
result<std::vector<std::string>> check_snapshots_aside(const data_folder& in);

/// Creates a snapshot at `zxid` from the previous snapshot and the logs since then, which must be complete. It loads
/// its own copy of the state, so the server keeps serving and the snapshot is exact. Success also proves that those
/// files are readable. If `has_loaded` is not null, it is set once the files have proved complete.
result<void> snapshot_from_files(const data_folder& in, std::int64_t zxid, bool* has_loaded = nullptr);

/// Deletes all but the newest `keep` snapshots, and the logs that none of the kept snapshots needs. A file whose name
/// no server writes, such as snapshot.1f.bak, stays and does not count.
/// @param keep  Must be positive. Incomplete snapshots do not count towards it.
/// @param last  The zxid of the snapshot that was just written or loaded. A snapshot whose name has a higher zxid,
///              such as a dated copy, does not count towards `keep`.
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

#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/state/database.hpp"
#include "server/storage/file.hpp"

// Apache's snapshot format: sessions, ACLs, znodes, a seal (checksum), a digest of the tree, and another seal.
namespace zkr::backend {

/// Writes the state, as of its last zxid, and syncs the file.
result<void> write_snapshot(file& to, const database& state);

/// A quick check before loading. True if the file ends like a snapshot, or is compressed.
result<bool> looks_complete(file& from, const std::string& path);

/// What a snapshot's content says about its age.
struct snapshot_age {
  /// The zxid of the latest change in the snapshot, or the zxid in its name if that is later. The content can be newer than
  /// the name, because Apache writes a snapshot while clients keep writing.
  std::int64_t until = 0;
  /// The server's last transaction when it finished the snapshot. Apache does not always record it.
  std::optional<std::int64_t> recorded;
};

/// Reads a snapshot into an empty database. `zxid` is the zxid in the file's name, and a name in ".gz" means gzip. If
/// `ends_early` is not null, it is set to whether the file ends too early, as it does while Apache is still writing it.
///
/// Fails with io_error, which gives the offset and the problem, or with unsupported for a ".snappy" file.
result<snapshot_age> read_snapshot(file& from, const std::string& path, std::int64_t zxid, database& into,
                                   bool* ends_early = nullptr);

}  // namespace zkr::backend

#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "server/state/database.hpp"
#include "server/storage/data_folder.hpp"
#include "server/storage/snapshot.hpp"

namespace zkr::backend {

/// What loading found in a data directory, and what it repaired.
struct recovered {
  bool fresh = false;    ///< The directory had no snapshots or logs.
  std::string snapshot;  ///< The file that was loaded.
  std::int64_t snapshot_zxid = 0;
  std::uint64_t transactions = 0;            ///< The number replayed from the logs after the snapshot.
  std::uint64_t log_bytes = 0;               ///< The size of those transactions in the logs.
  std::optional<std::int64_t> logged_until;  ///< The last zxid that the logs reach. It is unset if there is no log.
  /// The snapshot lacked ACLs that the logs supplied. Apache 3.8 may fail to start from such a snapshot.
  bool lacked_acls = false;
  /// The tree digest that the log records for the last transaction, if it records one.
  std::optional<std::uint64_t> digest;
  bool contradicts_digest = false;  ///< The digest of the loaded tree differs from `digest`.
  /// Set if the logs end too early to complete a fuzzy snapshot. The value is the zxid that the logs must reach.
  std::optional<std::int64_t> incomplete_until;
  std::vector<std::string> notes;  ///< Notes for the operator, such as skipped snapshots and truncated entries.

  /// Returns a warning if `incomplete_until` or `contradicts_digest` is set, and otherwise "".
  [[nodiscard]] std::string warning() const;
  [[nodiscard]] bool logs_reach_snapshot() const noexcept { return logged_until >= snapshot_zxid; }
  /// Whether there are logs, but they end before the snapshot's zxid. It is false for the snapshot that a leader election
  /// leaves, because that snapshot is named after the first zxid of an epoch, which no log contains.
  [[nodiscard]] bool logs_end_early() const noexcept;
};

/// Tells whether a server may be writing to a data directory. The probe may be slow, so it is called only for an unfinished
/// file. An empty function means that no server is writing.
using writer_probe = std::function<bool()>;

struct load_options {
  /// Logs that begin after this zxid are ignored.
  std::int64_t up_to = std::numeric_limits<std::int64_t>::max();
  /// Load exactly the state after `up_to`, which must be the zxid of a logged transaction or of a snapshot. Later
  /// transactions are not read, and snapshots that hold parts of them are skipped.
  bool exactly = false;
  enum class ends {
    keep,     ///< A torn last entry is an error.
    repair,   ///< A torn last entry is cut off and saved in a separate file.
    dry_run,  ///< Loaded as with `repair`, but no file is changed.
  };
  ends at_ends = ends::keep;
  /// For `ends::dry_run`. If it returns true, an unfinished newest snapshot or log entry is left out without a note.
  writer_probe may_be_written = {};
};

/// Loads the newest readable snapshot, and replays the later transactions from the logs. `into` must be new.
///
/// The last log may end in an entry that a crash left incomplete, and that was therefore never acknowledged. With
/// `ends::repair` it is moved to a separate file, so that Apache can read the directory too.
///
/// Any other problem is an io_error that names the file and the offset, and no file is changed. Such problems are other
/// damage to an entry, missing transactions, logs without a snapshot, and a snapshot whose name has too high a zxid.
result<recovered> load(const data_folder& from, database& into, load_options options = {});

/// Fails if the state that `load` has found lacks acknowledged writes or does not match the logs. A server must not serve
/// such a state. The error tells the operator how to accept it anyway.
result<void> check_servable(const data_folder& in, const recovered& loaded, const database& state);

/// Reads a snapshot into an empty database. The result, the errors and `ends_early` are those of `read_snapshot`.
result<snapshot_age> load_snapshot_file(const data_folder& from, const data_file& which, database& into,
                                        bool* ends_early = nullptr);

/// Whether the directory has no transaction log although it shows signs of use by a server. Either that server had no
/// writes, or its logs are in another directory. The lock file is such a sign, so call this function before taking the lock.
[[nodiscard]] bool may_lack_logs(const data_folder& in);

/// Returns the path of a znode whose ACL was in none of the loaded files, or "" if there is none.
[[nodiscard]] std::string node_without_acl(const database& in);

}  // namespace zkr::backend

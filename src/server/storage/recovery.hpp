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

/// What was found in a folder, and done to it.
struct recovered {
  bool fresh = false;    ///< There was nothing.
  std::string snapshot;  ///< The file that was loaded.
  std::int64_t snapshot_zxid = 0;
  std::uint64_t transactions = 0;            ///< From logs, on top of the snapshot.
  std::uint64_t log_bytes = 0;               ///< The size of those transactions in the logs.
  std::optional<std::int64_t> logged_until;  ///< The last zxid that the logs reach. It is unset if there is no log.
  bool lacked_acls = false;  ///< The snapshot did, and the logs have them. Apache's 3.8 may not start on that.
  /// Of the tree, as the log has it behind the last transaction; unset where it has none.
  std::optional<std::uint64_t> digest;
  bool contradicts_digest = false;  ///< The loaded tree has another digest.
  /// Set if the snapshot holds parts of the transactions up to this one, and the logs end earlier.
  std::optional<std::int64_t> incomplete_until;
  std::vector<std::string> notes;  ///< What an operator should know: snapshots skipped, torn ends.

  /// Returns a warning if `incomplete_until` or `contradicts_digest` is set, and otherwise "".
  [[nodiscard]] std::string warning() const;
  [[nodiscard]] bool logs_reach_snapshot() const noexcept { return logged_until >= snapshot_zxid; }
  /// Whether there are logs, but they end before the snapshot. An election leaves a snapshot that no log has to reach.
  [[nodiscard]] bool logs_end_early() const noexcept;
};

/// Tells whether a server may be writing to a folder. It may be slow, so it is called only for a file that is unfinished.
/// An empty function means that no server is.
using writer_probe = std::function<bool()>;

struct load_options {
  /// Logs that begin later are not looked at.
  std::int64_t up_to = std::numeric_limits<std::int64_t>::max();
  /// The state right after `up_to`, which must be a transaction of the logs or a snapshot's: nothing later is applied or
  /// looked at, nor is a snapshot that holds parts of it.
  bool exactly = false;
  enum class ends {
    keep,     ///< Refused where they are not clean.
    repair,   ///< Where a crash tore them, cut off and kept in a file of their own.
    foresee,  ///< Loaded as with `repair`, but no file is changed.
  };
  ends at_ends = ends::keep;
  /// For `ends::foresee`. If it returns true, an unfinished newest snapshot or log entry is left out without a note.
  writer_probe may_be_written = {};
};

/// Loads the newest snapshot that can be read, and applies what the logs hold beyond it. `into` must be new.
///
/// The last log may end in an entry that a crash tore: nobody was told of that one. With `ends::repair` it is moved into
/// a file of its own, so that Apache can read the folder too. What else does not fit is refused, and no file is changed:
/// an entry that is damaged in any other way, transactions that are missing, no snapshot beside logs, or a snapshot
/// whose name hides later files.
///
/// @par Errors  io_error: names the file and the place.
result<recovered> load(const data_folder& from, database& into, load_options options = {});

/// Fails if a server must not serve the state that `load` has found, because it lacks acknowledged writes or does not
/// match the logs. The error tells the operator how to accept that state.
result<void> check_servable(const data_folder& in, const recovered& loaded, const database& state);

/// Reads a snapshot into an empty database. The result, the errors and `ends_early` are those of `read_snapshot`.
result<snapshot_age> load_snapshot_file(const data_folder& from, const data_file& which, database& into,
                                        bool* ends_early = nullptr);

/// Whether a server has used the directory, but it has no log. Either that server has had no write, or its logs are
/// in another directory. It is also true if the files cannot show whether a server has used them. The lock file counts as a
/// sign of use, so a server must ask before it takes the lock.
[[nodiscard]] bool may_lack_logs(const data_folder& in);

/// A node whose access list stood in none of what was read; "": there is none.
[[nodiscard]] std::string node_without_acl(const database& in);

}  // namespace zkr::backend

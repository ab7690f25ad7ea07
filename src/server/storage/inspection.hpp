#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/storage/data_folder.hpp"
#include "server/storage/recovery.hpp"
#include "zkrecipes/unique_function.hpp"

// Read-only inspection of a data directory.
namespace zkr::backend {

struct file_report {
  enum class condition {
    sound,
    unfinished,  ///< The newest snapshot or log, which a running server has not completed yet.
    torn,        ///< A log that ends in the middle of an entry, as after a power loss. A server can still start.
    damaged,
  };
  data_file file;
  condition state = condition::sound;
  std::string problem;  ///< The position and nature of the problem, unless the file is sound.
  std::uint64_t bytes = 0;
  // For a log:
  std::int64_t first_zxid = 0;  ///< 0 if the log has no transactions.
  std::int64_t last_zxid = 0;
  std::uint64_t transactions = 0;
  // For a readable snapshot:
  std::size_t sessions = 0;
  std::size_t nodes = 0;
};

struct folder_report {
  std::vector<file_report> snapshots;
  std::vector<file_report> logs;
  /// What a starting server would find and do, or why it would refuse to start.
  result<recovered> start = recovered();
  database state;  ///< The state that it would load.

  /// No file is damaged, and a start would succeed.
  [[nodiscard]] bool is_sound() const;
};

/// Reads every file to its end. A file that a running server purges meanwhile is left out. Fails with io_error if the
/// directory cannot be read.
result<folder_report> inspect(const data_folder& folder, const writer_probe& may_be_written = {});

/// Loads the state that a starting server would have, and reads only the files that it would read. Like `inspect`, it
/// works while a server is running, and changes no file. The errors are those of `load`.
result<recovered> preview_recovery(const data_folder& folder, database& into, load_options options = {});

/// Calls `visit` for every transaction in the logs, in file order and regardless of snapshots. The transaction is valid
/// only during the call. Returns a report for each log. A log that is not sound was read up to the reported position.
///
/// Fails with io_error if the directory cannot be read, or if a server has purged a log between two readable ones.
result<std::vector<file_report>> visit_log(const data_folder& folder, unique_function<void(const transaction&)> visit,
                                           const writer_probe& may_be_written = {});

}  // namespace zkr::backend

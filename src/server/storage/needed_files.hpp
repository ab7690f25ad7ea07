#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "server/storage/data_folder.hpp"

namespace zkr::backend {

/// The error for a file that another program has deleted, truncated or replaced.
[[nodiscard]] error changed_file(const std::string& path);

/// The files that the next start needs: the newest snapshot, and the logs with later transactions. It is thread-safe.
class needed_files {
 public:
  explicit needed_files(file_system& files) : files_(files) {}

  /// Adds a log, or notes that it has grown. `last` is its last transaction.
  void add_log(const std::string& path, std::uint64_t size, std::int64_t last);
  /// Adds the logs that a starting server has replayed, up to the transaction `last`.
  result<void> add_logs(const data_folder& folder, std::int64_t last);
  /// Adds a snapshot, which replaces the files that end at `zxid` or earlier.
  void add_snapshot(const std::string& path, std::int64_t zxid);
  /// Fails if one of the files is missing or has shrunk.
  [[nodiscard]] result<void> check() const;

 private:
  struct extent {
    std::uint64_t size = 0;
    std::int64_t last = 0;
  };

  file_system& files_;
  mutable std::mutex mutex_;
  std::map<std::string, extent> by_path_;  // guarded by mutex_
  std::int64_t snapshot_zxid_ = -1;        // guarded by mutex_
};

}  // namespace zkr::backend

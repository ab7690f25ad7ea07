#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/storage/file.hpp"

namespace zkr::backend {

/// A log or snapshot file, as its name identifies it.
struct data_file {
  std::int64_t zxid = 0;  ///< The first zxid of a log, or the last zxid of a snapshot.
  std::string path;
};

/// A server's files: the "version-2" directories in the data directory and the log directory, which may be the same.
class data_folder {
 public:
  /// Creates the directories if they are missing. An empty `log_dir` means `data_dir`.
  static result<data_folder> open(file_system& files, const std::string& data_dir, const std::string& log_dir);
  /// Like `open`, but fails with io_error if a directory is missing, because its disk may not be mounted.
  static result<data_folder> open_existing(file_system& files, const std::string& data_dir, const std::string& log_dir);
  /// Like `open`, but neither creates the directories nor requires them to exist.
  static data_folder at(file_system& files, const std::string& data_dir, const std::string& log_dir);

  [[nodiscard]] file_system& files() const noexcept { return *files_; }
  [[nodiscard]] const std::string& snapshots() const noexcept { return snapshots_; }
  [[nodiscard]] const std::string& logs() const noexcept { return logs_; }
  [[nodiscard]] std::string snapshot_path(std::int64_t zxid) const;
  [[nodiscard]] std::string log_path(std::int64_t zxid) const;
  /// The lock file. Apache ZooKeeper does not use it.
  [[nodiscard]] std::string lock_path() const;

  /// The log marker is an empty file beside the snapshots. It records that the transaction logs extend at least to the
  /// newest snapshot's zxid. A starting server can thus distinguish logs that are missing from logs that were never
  /// written.
  static constexpr std::string_view log_marker_name = "zkrecipes-has-logs";
  [[nodiscard]] std::string log_marker_path() const;
  [[nodiscard]] bool has_log_marker() const;
  /// Creates the log marker. Errors are ignored, so that a full disk does not stop the server. Missing logs then go
  /// undetected until a later call succeeds.
  void write_log_marker() const;
  result<void> remove_log_marker() const;

  /// These list the files in ascending order of zxid, and ignore names without a zxid. They fail with io_error if a log
  /// is in the snapshot directory or a snapshot is in the log directory.
  result<std::vector<data_file>> list_snapshots() const;
  result<std::vector<data_file>> list_logs() const;

  /// Locks out other bundled servers. Apache ZooKeeper takes no lock.
  result<std::vector<std::unique_ptr<folder_lock>>> lock() const;
  /// Returns an unused name for renaming the file at `path` within its directory. `prefix` states why the file is set aside,
  /// and keeps it from being taken for a log or a snapshot.
  result<std::string> name_aside(const std::string& path, std::string_view prefix = "zkrecipes-torn.") const;
  /// Deletes the temporary files of a server that died while it was creating a snapshot or a log.
  result<void> remove_leftovers() const;
  /// Whether the disk of snapshots() or logs() is too full for a file of this size.
  [[nodiscard]] bool lacks_space(const std::string& directory, std::uint64_t bytes) const;

  /// Creates a file atomically. `fill` writes to a temporary file, which is synced and then renamed. An existing file
  /// at `path` is replaced.
  template <typename Fill>
  result<std::unique_ptr<file>> make(const std::string& directory, const std::string& path, Fill fill) const {
    auto made = begin(path);
    if (!made) return made;
    if (auto failed = fill(**made); !failed) return std::move(failed).error();
    if (auto failed = publish(directory, path, **made); !failed) return std::move(failed).error();
    return made;
  }

 private:
  data_folder(file_system& files, std::string snapshots, std::string logs)
      : files_(&files), snapshots_(std::move(snapshots)), logs_(std::move(logs)) {}
  result<std::unique_ptr<file>> begin(const std::string& path) const;
  result<void> publish(const std::string& directory, const std::string& path, file& made) const;
  result<std::vector<data_file>> list(const std::string& directory, std::string_view kind) const;

  file_system* files_;
  std::string snapshots_;
  std::string logs_;
};

}  // namespace zkr::backend

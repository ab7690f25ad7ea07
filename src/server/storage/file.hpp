#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/result.hpp"

namespace zkr::backend {

/// An open file. Every failure is final. After a failed write or sync, the contents on disk are unknown, so the
/// operation is never retried.
class file {
 public:
  /// Closes, without syncing.
  virtual ~file() = default;

  /// Writes all bytes at `offset`, growing the file as needed. Fails with io_error and the system's message.
  virtual result<void> write(std::uint64_t offset, std::string_view bytes) = 0;
  /// Returns once the contents (and the size) are on the disk: fdatasync.
  virtual result<void> sync() = 0;
  /// Reads `size` bytes, or fewer at the end of the file.
  virtual result<std::string> read(std::uint64_t offset, std::size_t size) = 0;
  virtual result<std::uint64_t> size() = 0;
  virtual result<void> truncate(std::uint64_t size) = 0;

 protected:
  file() = default;
  file(const file&) = default;
  file& operator=(const file&) = default;
};

enum class open_mode {
  read,    ///< The file must exist.
  write,   ///< The file must exist, and keeps its contents.
  create,  ///< The file must not exist.
};

/// An exclusive lock on a directory. It is released when the object is destroyed or the process ends in any way.
class folder_lock {
 public:
  virtual ~folder_lock() = default;

  /// Whether the lock file is still at its original path. If not, another server may be able to lock the directory there.
  [[nodiscard]] virtual bool is_in_place() const { return true; }

 protected:
  folder_lock() = default;
  folder_lock(const folder_lock&) = default;
  folder_lock& operator=(const folder_lock&) = default;
};

/// The file operations of the storage layer. Tests substitute a file system in memory, and cut the power at any point.
///
/// Creating, renaming or deleting a file is durable only after `sync_directory`, and its contents
/// only after `file::sync`.
class file_system {
 public:
  virtual ~file_system() = default;

  virtual result<std::unique_ptr<file>> open(const std::string& path, open_mode mode) = 0;
  /// Replaces `to` if it exists.
  virtual result<void> rename(const std::string& from, const std::string& to) = 0;
  virtual result<void> remove(const std::string& path) = 0;
  /// Creates the directory, closed to other users, and its parents. It does not change a directory that exists.
  virtual result<void> make_directory(const std::string& path) = 0;
  virtual result<void> sync_directory(const std::string& path) = 0;
  /// Names of the files in a directory, sorted.
  virtual result<std::vector<std::string>> list(const std::string& directory) = 0;
  /// Returns the size of the file that has this name now, 0 if there is none, or nothing if that cannot be determined.
  virtual std::optional<std::uint64_t> current_size(const std::string& /*path*/) { return std::nullopt; }
  /// Whether the disk or a quota has no space for a file of this size. `path` is an unused name for a temporary test file.
  virtual bool lacks_space(const std::string& /*path*/, std::uint64_t /*bytes*/) { return false; }
  /// Locks the directory through the file at `path`, which is created if necessary. It does not wait, but fails with
  /// io_error if the lock is taken.
  virtual result<std::unique_ptr<folder_lock>> lock(const std::string& path) = 0;

 protected:
  file_system() = default;
  file_system(const file_system&) = default;
  file_system& operator=(const file_system&) = default;
};

[[nodiscard]] std::unique_ptr<file_system> make_posix_file_system();

}  // namespace zkr::backend

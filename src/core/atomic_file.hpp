#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/descriptor.hpp"

namespace zkr::detail {

/// What is flushed to disk before a replacement counts as complete.
enum class file_sync { none, file, file_and_directory };

struct atomic_file_options {
  /// The temporary file is the target's name plus this suffix. If the suffix is empty, the temporary file gets a unique
  /// name, so that several processes can write at once, and always has mode 0600.
  std::string suffix;
  /// Create the file with mode 0600, and never through a symbolic link. Otherwise the mode is 0666 minus the umask.
  bool owner_only = true;
  file_sync sync = file_sync::file_and_directory;
  /// Gives the file the mode, owner, group and POSIX ACL of the file that it replaces, as far as the process may. A new
  /// file gets the mode 0660 minus the umask. `suffix` and `owner_only` are ignored: the temporary file is unique, and if
  /// the file system allows it, has no name until the commit, so that a killed process leaves nothing behind.
  bool keep_permissions = false;
};

/// A system call that failed.
struct file_failure {
  std::string file;
  const char* step = "";  ///< For example "cannot be written".
  int code = 0;           ///< The value of `errno`.

  /// Returns "FILE: STEP: the system's message".
  [[nodiscard]] std::string message() const;
};

/// Writes a temporary file and renames it over the target, so that a reader sees either the old or the new content.
/// The destructor removes a temporary file that was not committed. Each step returns nothing if it succeeds.
class atomic_file {
 public:
  atomic_file(std::string target, atomic_file_options options);
  atomic_file(const atomic_file&) = delete;
  atomic_file& operator=(const atomic_file&) = delete;
  ~atomic_file();

  [[nodiscard]] std::optional<file_failure> open();
  [[nodiscard]] std::optional<file_failure> write(std::string_view bytes);
  [[nodiscard]] std::optional<file_failure> commit();

  /// The descriptor of the temporary file, for a caller that buffers its own writes.
  [[nodiscard]] int get() const noexcept { return file_.get(); }

 private:
  [[nodiscard]] std::optional<file_failure> open_like_target();
  [[nodiscard]] file_failure temporary_failure(const char* step) const;

  std::string target_;
  atomic_file_options options_;
  std::string temporary_;  ///< Empty unless the temporary file exists and has a name.
  descriptor file_;
};

/// Opens, writes and commits an atomic_file.
[[nodiscard]] std::optional<file_failure> replace_file(const std::string& target, std::string_view bytes,
                                                       atomic_file_options options);

}  // namespace zkr::detail

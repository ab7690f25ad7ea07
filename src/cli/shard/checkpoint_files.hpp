#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/descriptor.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::cli {

/// The temporary directory through which `zkr shard` and its commands exchange checkpoints, with one file for each run.
class checkpoint_files {
 public:
  /// What collect() has done with a file.
  enum class fate { unchanged, sent, dropped };

  /// @param store_within  If it is set, store_if_renamed() stores checkpoints, and each is sent within this time.
  explicit checkpoint_files(std::optional<duration> store_within) : store_within_(store_within) {}

  /// Creates the directory. @par Errors  io_error.
  [[nodiscard]] result<void> create();
  /// Protects the files from cleaners of the temporary directory, and recreates the directory if a cleaner has removed it.
  /// Call it often. @par Errors  io_error.
  [[nodiscard]] result<void> maintain();
  void remove() const;

  /// Writes the partition's checkpoint into its file, and returns the file's path. @par Errors  io_error.
  [[nodiscard]] result<std::string> write(const partition& owned);
  /// Stores the checkpoint of a running command if maintain() has seen the command replace its file by a rename. A file that
  /// is written in place is not stored, because it may be incomplete.
  void store_if_renamed(partition& owned);
  /// Warns once if maintain() has seen a running command write its file in place.
  void warn_if_rewritten(const partition& owned);
  /// Deletes the file of a command that has exited with `status`, and makes its content the partition's checkpoint. It
  /// prints a warning if it drops the content.
  [[nodiscard]] fate collect(partition& owned, int status);

 private:
  [[nodiscard]] std::string path_of(const partition& owned) const;
  void read_renames();

  const std::optional<duration> store_within_;
  std::string directory_;
  detail::descriptor lock_;
  time_point next_touch_{};
  detail::descriptor inotify_;
  std::set<std::string> renamed_;    ///< The paths whose last change was a rename.
  std::set<std::string> rewritten_;  ///< The paths whose last change was a write in place.
  bool has_warned_ = false;
  std::map<std::string, std::string> stored_;  ///< What store_if_renamed() has last stored, by path.
};

}  // namespace zkr::cli

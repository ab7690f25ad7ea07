#pragma once

#include <string>

#include "core/descriptor.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::cli {

/// The temporary directory through which `zkr shard` and its commands exchange checkpoints, with one file for each run.
class checkpoint_files {
 public:
  /// What collect() has done with a file.
  enum class fate { unchanged, sent, dropped };

  /// Creates the directory. @par Errors  io_error.
  [[nodiscard]] result<void> create();
  /// Defends the files against cleaners of the temporary directory, and recreates the directory if one has removed it.
  /// Call it often. @par Errors  io_error.
  [[nodiscard]] result<void> maintain();
  void remove() const;

  /// Writes the partition's checkpoint into its file, and returns the file's path. @par Errors  io_error.
  [[nodiscard]] result<std::string> write(const partition& owned);
  /// Deletes the file of a command that has exited with `status`, and makes its content the partition's checkpoint. It
  /// prints a warning if it drops the content.
  [[nodiscard]] fate collect(partition& owned, int status) const;

 private:
  [[nodiscard]] std::string path_of(const partition& owned) const;

  std::string directory_;
  detail::descriptor lock_;
  time_point next_touch_{};
};

}  // namespace zkr::cli

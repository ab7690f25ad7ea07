#pragma once

#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>

#include "cli/trees/node_line.hpp"
#include "core/atomic_file.hpp"

namespace zkr::cli {

/// The output of an export. A regular file is replaced atomically, even if it is reached through symbolic links.
/// Anything else is written in place. The first and the last line are marked, so that a reader can detect a truncated
/// export.
class export_file {
 public:
  /// @param name  The file, or "" for standard output.
  explicit export_file(std::string name);
  ~export_file();
  export_file(const export_file&) = delete;
  export_file& operator=(const export_file&) = delete;

  // Each returns the tool's exit status, and prints the reason for a failure on standard error.

  int open();
  int add(exported_node which);
  int finish();

 private:
  int write_pending();
  [[nodiscard]] int fail(int code) const;

  std::string name_;
  std::optional<detail::atomic_file> replacement_;  ///< Unset if the output is written in place.
  std::FILE* to_ = nullptr;
  std::optional<exported_node> pending_;  ///< The latest znode, held back in case it must be marked as the last.
  std::uint64_t added_ = 0;
};

}  // namespace zkr::cli

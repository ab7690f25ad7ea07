#pragma once

#include <optional>
#include <string>

#include "cli/status/lock_status.hpp"

// The reader of configuration stores.
namespace zkr::cli {

struct config_status {
  std::uint64_t generation = 0;
  std::size_t bytes = 0;
  std::int64_t published_ms = 0;
  lock_status publishers = {};
  std::string missing_piece = {};  ///< The path of a znode that the current generation lacks, or "".
  bool is_overwritten = false;     ///< There are pieces, but the index is gone.
};

/// Whether a znode is named like a piece of a configuration: data-<uuid>-<n>.
[[nodiscard]] bool is_config_piece(std::string_view name);

/// Returns nothing if `path` is no configuration store. It does not read the configuration itself.
[[nodiscard]] result<std::optional<config_status>> read_config_status(client& with, const std::string& path);

}  // namespace zkr::cli

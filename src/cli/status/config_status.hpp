#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/status/lock_status.hpp"
#include "zkrecipes/recipes/config_store.hpp"

// The reader of configuration stores.
namespace zkr::cli {

struct config_status {
  std::uint64_t generation = 0;
  std::size_t bytes = 0;
  std::int64_t published_ms = 0;
  lock_status publishers = {};
  std::string missing_piece = {};  ///< The path of a znode that the current generation lacks, or "".
  bool is_overwritten = false;     ///< The configuration's data znodes exist, but its index is gone.
};

/// Whether a znode is named like a piece of a configuration: data-<uuid>-<n>.
[[nodiscard]] bool is_config_piece(std::string_view name);

/// Returns nothing if `path` is not a configuration store. It does not read the configuration itself.
[[nodiscard]] result<std::optional<config_status>> read_config_status(client& with, const std::string& path);

struct config_history {
  std::vector<config_generation> generations;
  std::optional<error> damage =
      std::nullopt;  ///< Set if the index was overwritten, and the generations were recovered.
};

/// Like config_store::history(), but also lists what is left of a store whose index was overwritten.
[[nodiscard]] result<config_history> read_config_history(client& with, const std::string& path,
                                                         const call_options& wait);

/// Whether a znode with this stat can be the index of a configuration store. If not, the caller need not read its data.
[[nodiscard]] bool may_be_config_index(const stat_t& stat) noexcept;
[[nodiscard]] bool is_config_index(std::string_view data);

}  // namespace zkr::cli

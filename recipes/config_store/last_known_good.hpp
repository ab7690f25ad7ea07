#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "recipes/config_store/config_index.hpp"

namespace zkr::recipes {

/// A generation with its content, and the store znode that it belongs to.
struct config_version {
  std::int64_t czxid = 0;  ///< The czxid of the store's znode.
  config_entry entry = {};
  std::shared_ptr<const config_content> content = std::make_shared<const config_content>();

  [[nodiscard]] bool same_as(std::int64_t other_czxid, const config_entry& other) const noexcept {
    return czxid == other_czxid && entry.generation == other.generation && entry.uuid == other.uuid;
  }
  /// Whether the other generation is later, either in the same store znode or in a recreated one.
  [[nodiscard]] bool before(std::int64_t other_czxid, const config_entry& other) const noexcept {
    return czxid != other_czxid ? czxid < other_czxid : entry.generation < other.generation;
  }
};

// `store` is the path of the store's znode, including the chroot. Both functions fail with invalid_argument if the file belongs
// to another program. Reading also fails for another store's file. Writing replaces that file, because the store may have moved.

/// Replaces the file atomically. Even after a power failure, a reader finds either the complete old file or the new
/// one.
///
/// @par Errors  io_error, whose message names the file and the system's error.
[[nodiscard]] result<void> write_last_known_good(const std::string& file, const std::string& store,
                                                 const config_version& what);

/// Returns std::nullopt if the file does not exist.
///
/// @par Errors  io_error, or data_inconsistency if the file is damaged.
[[nodiscard]] result<std::optional<config_version>> read_last_known_good(const std::string& file,
                                                                         const std::string& store);

/// If the file belongs to another store, returns the error that read_last_known_good() would return.
[[nodiscard]] std::optional<error> conflict_with_other_store(const std::string& file, const std::string& store);

}  // namespace zkr::recipes

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "recipes/config_store/config_index.hpp"

namespace zkr::recipes {

/// A generation with its content, and the node whose generation it is.
struct config_version {
  std::int64_t czxid = 0;  ///< Of the store's node.
  config_entry entry = {};
  std::shared_ptr<const config_content> content = std::make_shared<const config_content>();

  [[nodiscard]] bool same_as(std::int64_t other_czxid, const config_entry& other) const noexcept {
    return czxid == other_czxid && entry.generation == other.generation && entry.uuid == other.uuid;
  }
  /// Whether another stands behind this one: in this node, or in one that was made later.
  [[nodiscard]] bool before(std::int64_t other_czxid, const config_entry& other) const noexcept {
    return czxid != other_czxid ? czxid < other_czxid : entry.generation < other.generation;
  }
};

// `store` is the path of the store's znode, including the chroot. Both functions fail with invalid_argument if the file belongs
// to another program. Reading also fails for another store's file. Writing replaces that file, because the store may have moved.

/// Replaces the file: whoever reads it, also after a power cut, finds the former one or this one, whole.
///
/// @par Errors  io_error: the message names the file, and what the system said.
[[nodiscard]] result<void> write_last_known_good(const std::string& file, const std::string& store,
                                                 const config_version& what);

/// @return  unset where there is no such file.
/// @par Errors  io_error. data_inconsistency: it is damaged.
[[nodiscard]] result<std::optional<config_version>> read_last_known_good(const std::string& file,
                                                                         const std::string& store);

/// Returns the error that reading gives for another store's file, and nothing for any other file.
[[nodiscard]] std::optional<error> conflict_with_other_store(const std::string& file, const std::string& store);

}  // namespace zkr::recipes

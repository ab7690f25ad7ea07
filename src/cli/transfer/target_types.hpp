#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "cli/common/progress.hpp"
#include "cli/transfer/location.hpp"

// A server deletes container and TTL znodes once they have no children, and no request shows that a znode has one of these
// types. Data that is written to an existing znode is therefore safe only if the znode gets a persistent descendant.
namespace zkr::cli {

/// Returns false if the server is known to reject TTL znodes, as Apache ZooKeeper does by default. It writes nothing.
[[nodiscard]] bool may_have_ttl_nodes(operations on);

/// Whether a znode looks like a parent that a recipe has created: it has children, and has never had data.
[[nodiscard]] inline bool is_bare_parent(const stat_t& stat) noexcept {
  return stat.num_children > 0 && stat.data_length == 0 && stat.version == 0;
}

/// Fails with invalid_state if all leaves below `path` are ephemeral, as they are during `zkr lock PATH/name`. The znode `path`
/// is then probably a container.
[[nodiscard]] result<void> check_lock_parent(const tree_end& to, const std::string& path);

/// A target znode that exists, and whose source has no children.
struct existing_leaf {
  std::size_t which;  ///< The index of its source.
  std::string path;
  stat_t stat;
  bool is_equal = false;  ///< It already has the data and the ACL of its source.
};

/// Returns the znodes among `leaves` that a move has to recreate in order to know that they are persistent.
/// @param may_write  allows the function to delete the temporary guard znodes that an interrupted move has left behind.
/// @par Errors       invalid_state: a znode cannot be recreated because it has children, and the server might delete it
/// later.
[[nodiscard]] result<std::vector<existing_leaf>> select_for_recreation(const tree_end& to,
                                                                       std::vector<existing_leaf> leaves,
                                                                       bool may_write);

}  // namespace zkr::cli

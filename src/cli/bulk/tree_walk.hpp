#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/tree.hpp"

namespace zkr::cli {

struct tree_visitor {
  /// Is called for each znode, parents before their children. `one` has its data only if the walk happened to read it.
  /// `unread` is null, or the reason why the children could not be listed. In that case the stat is all zero if the
  /// server hides it.
  std::function<void(tree_node& one, const error* unread)> visit;
  /// May remove the names of children that are not to be visited.
  std::function<void(const std::string& path, std::vector<std::string>& names)> descend = {};
  /// A request costs a server far more than a little data does, and only reads of data can be combined in one request.
  /// So the walk reads znodes in batches while their average size is at most this. Otherwise it lists each znode's
  /// children.
  std::size_t small_bytes = 128;
  /// If at most this many znodes are waiting to be visited, the walk lists their children directly. Reading the data first
  /// would cost a second round trip for each znode with children.
  std::size_t most_listed = 200;
  bool skips_oversized = false;  ///< A reply that is too large counts as unread, as a denied one does.
};

/// Visits the znodes at and below `roots`, on the calling thread. It skips those that do not exist.
/// @param timeout  See request_window.
[[nodiscard]] result<void> walk_trees(operations on, std::optional<duration> timeout, std::vector<std::string> roots,
                                      const tree_visitor& visitor);

}  // namespace zkr::cli

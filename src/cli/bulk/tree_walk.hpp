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
  /// If the znodes' average data size is at most this, the walk reads their data in batches, and lists only the znodes whose
  /// stat shows children. Otherwise it lists every znode. Batches are cheaper for the server, but listings cannot be
  /// batched.
  std::size_t small_bytes = 128;
  /// If at most this many znodes are waiting to be visited, the walk lists their children directly. Reading the data first
  /// would cost a second round trip for each znode with children.
  std::size_t most_listed = 200;
  /// Whether a znode whose reply is too large is passed to `visit` as `unread`, like a znode that this client may not read.
  bool skips_oversized = false;
};

/// Visits the znodes at and below `roots`, on the calling thread. It skips those that do not exist.
/// @param timeout  See request_window.
[[nodiscard]] result<void> walk_trees(operations on, std::optional<duration> timeout, std::vector<std::string> roots,
                                      const tree_visitor& visitor);

}  // namespace zkr::cli

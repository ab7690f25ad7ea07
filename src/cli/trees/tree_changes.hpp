#pragma once

#include <functional>
#include <string>

#include "zkrecipes/recipes/cached_tree.hpp"

namespace zkr::cli {

/// Is called with a znode's path, and its old and new state. A null state means that the znode does not exist.
using change_report = std::function<void(const std::string&, const cached_node*, const cached_node*)>;

/// Reports the differences between two snapshots of a tree, parents first and siblings by name: znodes that were
/// created, deleted or recreated, or whose ACL or data has changed.
void for_each_change(const tree_snapshot& before, const tree_snapshot& now, const change_report& report);

/// Whether two states come from one write. Zxids alone are not enough, because they repeat if the servers lose their
/// data.
[[nodiscard]] bool is_same_write(const node& was, const node& is) noexcept;

}  // namespace zkr::cli

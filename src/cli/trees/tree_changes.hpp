#pragma once

#include <functional>
#include <string>

#include "zkrecipes/recipes/cached_tree.hpp"

namespace zkr::cli {

/// Takes a node's path, and the node as it was and as it is; nullptr: there was none, there is none.
using change_report = std::function<void(const std::string&, const cached_node*, const cached_node*)>;

/// Reports what differs between two snapshots of a tree, parents first, siblings by name: nodes that came, went, were made
/// anew, or have another access list or data.
void for_each_change(const tree_snapshot& before, const tree_snapshot& now, const change_report& report);

/// Whether two states come from one write. Zxids alone do not tell, because they repeat when a history starts again.
[[nodiscard]] bool is_same_write(const node& was, const node& is) noexcept;

}  // namespace zkr::cli

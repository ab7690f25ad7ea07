#pragma once

#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "zkrecipes/recipes/cached_tree.hpp"

namespace zkr::recipes {

/// Whether put() has stored this member as unreadable, because the server rejected the read of its data.
[[nodiscard]] bool is_unreadable(const cached_node& member) noexcept;

/// The cached tree. It shares its nodes with published snapshots, and copies a shared node before changing it.
class known_tree {
 public:
  explicit known_tree(std::string path) { tree_.path = std::move(path); }

  [[nodiscard]] const cached_node* find(std::string_view path) const noexcept {
    const auto* const found = tree_.find(path);
    return found != nullptr && found->node ? found : nullptr;
  }
  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  /// Returns up to `most` paths in tree order, starting after `behind`. That znode need not exist any more.
  [[nodiscard]] std::vector<std::string> some(std::string_view behind, std::size_t most) const;
  /// Returns an immutable snapshot of the tree.
  [[nodiscard]] std::shared_ptr<const cached_node> share();

  /// Stores a znode, whose parent must be known. It keeps its children unless it was recreated.
  void put(const std::string& path, node now, bool is_readable = true);
  /// Removes a znode and its descendants.
  void remove(std::string_view path);
  /// Removes the children that are not in `sorted_names`, and reserves space for the new ones.
  void keep_children(std::string_view path, const std::vector<std::string>& sorted_names);

 private:
  cached_node& edit(std::string_view path);
  cached_node& own(std::shared_ptr<const cached_node>& place);

  tree_snapshot tree_;
  std::size_t size_ = 0;
  /// The paths of the znodes that may have placeholders among their children. A placeholder is an entry without a `node`. It
  /// reserves the position of an unread child, so that storing the child later shifts no siblings. share() removes them all.
  std::vector<std::string> with_placeholders_;
  /// The nodes that no snapshot shares. Unset until the first snapshot is taken.
  std::optional<std::unordered_set<const cached_node*>> own_;
};

}  // namespace zkr::recipes

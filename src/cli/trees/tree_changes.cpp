#include "cli/trees/tree_changes.hpp"

#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

bool is_same(const node& was, const node& is) noexcept {
  return is_same_write(was, is) && was.stat.aversion == is.stat.aversion;
}

// Snapshots share their unchanged subtrees, so comparing two pointers skips such a subtree.
void compare(const std::string& path, const cached_node* was, const cached_node* is, const change_report& report) {
  if (was == is) return;
  if (was == nullptr || is == nullptr || !is_same(*was->node, *is->node)) report(path, was, is);
  static const decltype(cached_node::children) none;
  const auto& before = was == nullptr ? none : was->children;
  const auto& now = is == nullptr ? none : is->children;
  auto old_child = before.begin();
  auto child = now.begin();
  while (old_child != before.end() || child != now.end()) {
    const int order = old_child == before.end() ? 1
                      : child == now.end()      ? -1
                                                : (*old_child)->name.compare((*child)->name);
    const std::string next = join_path(path, order > 0 ? (*child)->name : (*old_child)->name);
    compare(next, order <= 0 ? (old_child++)->get() : nullptr, order >= 0 ? (child++)->get() : nullptr, report);
  }
}

}  // namespace

bool is_same_write(const node& was, const node& is) noexcept {
  return was.stat.czxid == is.stat.czxid && was.stat.mzxid == is.stat.mzxid && was.stat.mtime == is.stat.mtime &&
         was.data == is.data;
}

void for_each_change(const tree_snapshot& before, const tree_snapshot& now, const change_report& report) {
  compare(now.path, before.root.get(), now.root.get(), report);
}

}  // namespace zkr::cli

#include "recipes/common/cache/known_tree.hpp"

#include <algorithm>
#include <utility>

#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

constexpr auto by_name = [](const std::shared_ptr<const cached_node>& one, std::string_view name) {
  return one->name < name;
};

auto place_of(std::vector<std::shared_ptr<const cached_node>>& among, std::string_view name) {
  return std::lower_bound(among.begin(), among.end(), name, by_name);
}

std::size_t count(const cached_node& tree) {
  std::size_t all = tree.node ? 1 : 0;
  for (const auto& one : tree.children) all += count(*one);
  return all;
}

/// Appends the paths of the subtree `at` to `into`, in tree order, until `into` has `most` paths.
/// @param behind The path, relative to `at`, after which to start. If it is nullptr, `at` itself comes first.
void collect(const cached_node& at, const std::string& path, const std::string_view* behind, std::size_t most,
             std::vector<std::string>& into) {
  if (into.size() == most || !at.node) return;
  if (behind == nullptr) into.push_back(path);
  auto rest = behind == nullptr ? std::string_view() : *behind;
  if (rest.starts_with('/')) rest.remove_prefix(1);
  const auto name = rest.substr(0, rest.find('/'));
  rest.remove_prefix(name.size());
  auto next = std::lower_bound(at.children.begin(), at.children.end(), name, by_name);
  for (; next != at.children.end() && into.size() < most; ++next) {
    const bool on_the_way = !name.empty() && (*next)->name == name;
    collect(**next, join_path(path, (*next)->name), on_the_way ? &rest : nullptr, most, into);
  }
}

/// A deleter whose type marks a znode as unreadable. The public snapshot types have no field for that fact.
struct unreadable_mark : std::default_delete<const node> {};

}  // namespace

bool is_unreadable(const cached_node& member) noexcept {
  return std::get_deleter<unreadable_mark>(member.node) != nullptr;
}

std::vector<std::string> known_tree::some(std::string_view behind, std::size_t most) const {
  std::vector<std::string> all;
  const auto rest = behind.substr(tree_.path.size());
  if (tree_.root) collect(*tree_.root, tree_.path, &rest, most, all);
  return all;
}

std::shared_ptr<const cached_node> known_tree::share() {
  for (const auto& path : std::exchange(with_placeholders_, {})) {
    if (find(path) != nullptr) std::erase_if(edit(path).children, [](const auto& one) { return !one->node; });
  }
  if (tree_.root) own_.emplace();
  return tree_.root;
}

/// Returns the node for modification. Replaces it with a copy first if a snapshot may share it.
cached_node& known_tree::own(std::shared_ptr<const cached_node>& place) {
  if (own_ && !own_->contains(place.get())) {
    place = std::make_shared<cached_node>(*place);
    own_->insert(place.get());
  }
  return const_cast<cached_node&>(*place);  // Every node is created non-const in this file.
}

/// Returns the cached node at `path` for modification. The znode must be in the tree.
cached_node& known_tree::edit(std::string_view path) {
  auto* at = &own(tree_.root);
  auto rest = path.substr(tree_.path == "/" ? 0 : tree_.path.size());
  while (rest.size() > 1) {
    rest.remove_prefix(1);
    const auto name = rest.substr(0, rest.find('/'));
    rest.remove_prefix(name.size());
    at = &own(*place_of(at->children, name));
  }
  return *at;
}

void known_tree::put(const std::string& path, node now, bool is_readable) {
  const auto* const before = tree_.find(path);
  const bool same = before != nullptr && (!before->node || before->node->stat.czxid == now.stat.czxid);
  auto value = is_readable ? std::make_shared<const node>(std::move(now))
                           : std::shared_ptr<const node>(new node(std::move(now)), unreadable_mark());
  if (same) {
    if (!before->node) ++size_;
    edit(path).node = std::move(value);
    return;
  }
  remove(path);
  const bool root = path == tree_.path;
  auto made = std::make_shared<cached_node>();
  made->name = root ? path : std::string(node_name(path));
  made->node = std::move(value);
  if (own_) own_->insert(made.get());
  ++size_;
  if (root) {
    tree_.root = std::move(made);
    return;
  }
  auto& siblings = edit(parent_path(path)).children;
  const auto place = place_of(siblings, made->name);
  siblings.insert(place, std::move(made));
}

void known_tree::remove(std::string_view path) {
  const auto* const gone = find(path);
  if (gone == nullptr) return;
  size_ -= count(*gone);
  if (path == tree_.path) {
    tree_.root = nullptr;
    return;
  }
  auto& siblings = edit(parent_path(path)).children;
  siblings.erase(place_of(siblings, node_name(path)));
}

void known_tree::keep_children(std::string_view path, const std::vector<std::string>& sorted_names) {
  const auto gone = [&](const std::shared_ptr<const cached_node>& one) {
    return !std::binary_search(sorted_names.begin(), sorted_names.end(), one->name);
  };
  const auto& now = find(path)->children;
  const auto kept = now.size() - static_cast<std::size_t>(std::count_if(now.begin(), now.end(), gone));
  if (kept == now.size() && kept == sorted_names.size()) return;
  auto& children = edit(path).children;
  std::erase_if(children, [&](const auto& one) {
    if (!gone(one)) return false;
    size_ -= count(*one);
    return true;
  });
  children.reserve(sorted_names.size());
  if (!children.empty() || sorted_names.size() < 2) return;
  with_placeholders_.emplace_back(path);
  for (const auto& name : sorted_names) {
    auto placeholder = std::make_shared<cached_node>();
    placeholder->name = name;
    children.push_back(std::move(placeholder));
  }
}

}  // namespace zkr::recipes

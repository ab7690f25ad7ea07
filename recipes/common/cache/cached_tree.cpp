#include "zkrecipes/recipes/cached_tree.hpp"

#include <algorithm>

namespace zkr {

std::string_view to_string(freshness how) noexcept { return how == freshness::fresh ? "fresh" : "suspended"; }

error detail::not_started(std::string_view recipe, std::string path) {
  return error(errc::invalid_state, recipe, std::move(path), "nothing has been read; call start() first");
}

const cached_node* tree_snapshot::find(std::string_view at) const noexcept {
  if (!root || !at.starts_with(path)) return nullptr;
  at.remove_prefix(path == "/" ? 0 : path.size());
  if (at == "/" && path != "/") return nullptr;
  if (at == "/") at = {};
  const auto* here = root.get();
  while (here != nullptr && !at.empty()) {
    if (at.front() != '/') return nullptr;
    at.remove_prefix(1);
    const auto name = at.substr(0, at.find('/'));
    at.remove_prefix(name.size());
    const auto& all = here->children;
    const auto found =
        std::lower_bound(all.begin(), all.end(), name, [](const auto& one, auto what) { return one->name < what; });
    here = found != all.end() && (*found)->name == name ? found->get() : nullptr;
  }
  return here;
}

}  // namespace zkr

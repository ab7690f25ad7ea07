#include "cli/transfer/node_source.hpp"

#include "cli/status/config_status.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {

std::size_t node_source::link_parents() {
  std::vector<std::size_t> above;  // the ancestors of the current entry
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    entry& one = entries_[i];
    while (!above.empty() && !is_at_or_below(one.path, entries_[above.back()].path)) above.pop_back();
    if (!above.empty()) {
      entry& nearest = entries_[above.back()];
      if (nearest.path == one.path) return i;
      nearest.has_descendants = true;
      if (nearest.path == parent_path(one.path)) {
        one.parent = above.back();
        ++nearest.children;
        if (is_config_piece(node_name(one.path))) nearest.has_pieces = true;
      }
    }
    above.push_back(i);
  }
  return no_parent;
}

std::optional<std::size_t> node_source::find(std::string_view path) const {
  const auto found = std::partition_point(entries_.begin(), entries_.end(),
                                          [path](const entry& one) { return comes_before(one.path, path); });
  if (found == entries_.end() || found->path != path) return std::nullopt;
  return static_cast<std::size_t>(found - entries_.begin());
}

}  // namespace zkr::cli

#include "cli/status/config_status.hpp"

#include <algorithm>
#include <set>

#include "recipes/config_store/config_index.hpp"

namespace zkr::cli {

bool is_config_piece(std::string_view name) { return !recipes::uuid_of_part(name).empty(); }

result<std::optional<config_status>> read_config_status(client& with, const std::string& path) {
  const auto own = with.get(path);
  if (!own) return own.error();
  const auto index = own->data.empty() ? std::nullopt : recipes::parse_index(own->data);
  auto children = with.children(path);
  if (!children) return std::move(children).error();
  // The first publication creates its pieces before it writes the index.
  const bool has_pieces =
      own->stat.version != 0 && std::any_of(children->names.begin(), children->names.end(), is_config_piece);
  if (!index) return has_pieces ? std::optional(config_status{.is_overwritten = true}) : std::nullopt;
  config_status config{.generation = index->current(), .published_ms = own->stat.mtime};
  if (!index->entries.empty()) {
    config.bytes = index->entries.front().bytes;
    const auto paths = paths_below(path, children->names);
    const std::set<std::string_view> present(paths.begin(), paths.end());
    for (const auto& piece : recipes::part_paths(path, index->entries.front())) {
      if (present.contains(piece)) continue;
      // A publication may have deleted the piece since the index was read.
      if (const auto now = with.exists(path); now && now->mzxid == own->stat.mzxid) config.missing_piece = piece;
      break;
    }
  }
  std::erase_if(children->names, [](const auto& name) { return !name.starts_with(recipes::publisher_node("")); });
  auto marks = read_nodes(with, paths_below(path, children->names), {}, if_being_broken::include_private);
  if (!marks) return std::move(marks).error();
  config.publishers.recipe = "config_store";
  for (auto& one : *marks) {
    if (!one.readable) config.publishers.unreadable.push_back(one.path);
    config.publishers.contenders.push_back({.now = contender_status::state::holds,
                                            .wants = contender_status::mode::publisher,
                                            .path = std::move(one.path),
                                            .node = std::move(one.node),
                                            .readable = one.readable});
  }
  return std::optional(std::move(config));
}

}  // namespace zkr::cli

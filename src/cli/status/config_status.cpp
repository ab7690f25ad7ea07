#include "cli/status/config_status.hpp"

#include <algorithm>
#include <set>

#include "recipes/config_store/config_index.hpp"
#include "recipes/config_store/index_recovery.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::cli {

result<std::optional<config_status>> read_config_status(client& with, const std::string& path) {
  const auto own = with.get(path);
  if (!own) return own.error();
  const auto index = own->data.empty() ? std::nullopt : recipes::parse_index(own->data);
  auto children = with.children(path);
  if (!children) return std::move(children).error();
  // Find out whether the store's index was ever written. Data pieces do not prove that, because the first publication creates its
  // pieces before it writes the index. An empty index at version 0 does not disprove it, because a copied store starts at version
  // 0. For such an index, shows_publication() decides from the names of the children.
  const bool was_written = own->stat.version != 0 || !own->data.empty() ||
                           (children->stat.version == 0 && recipes::shows_publication(children->names));
  const bool has_pieces = was_written && std::any_of(children->names.begin(), children->names.end(), is_config_piece);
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
  auto marks = read_nodes(with, paths_below(path, children->names), {}, if_private::include);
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

result<config_history> read_config_history(client& with, const std::string& path, const call_options& wait) {
  auto intact = config_store(with, {.path = path}).history(wait);
  if (intact) return config_history{*std::move(intact)};
  if (intact.error().code() != errc::data_inconsistency) return intact.error();
  const auto index = with.get(path, {}, wait);
  if (!index) return index.error();
  if (recipes::intact_index(*index)) return read_config_history(with, path, wait);  // The index was just repaired.
  const auto all = recipes::block_on<recipes::config_index>(with, "history", [&](handler<recipes::config_index> done) {
    recipes::recover_index(with, path, *index, std::move(done), wait);
  });
  if (!all) return all.error();
  config_history found{{}, intact.error()};
  for (const auto& one : all->entries) found.generations.push_back({one.generation, one.bytes, one.published_ms});
  return found;
}

bool is_config_piece(std::string_view name) { return !recipes::uuid_of_part(name).empty(); }

bool may_be_config_index(const stat_t& stat) noexcept {
  constexpr auto most_index_bytes = 128 * recipes::config_limits::most_history;
  return stat.num_children > 0 && stat.data_length > 0 &&
         static_cast<std::size_t>(stat.data_length) <= most_index_bytes;
}

bool is_config_index(std::string_view data) { return !data.empty() && recipes::parse_index(data).has_value(); }

}  // namespace zkr::cli

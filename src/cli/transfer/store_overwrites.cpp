#include "cli/transfer/store_overwrites.hpp"

#include <string>
#include <vector>

#include "cli/bulk/request_window.hpp"
#include "cli/status/config_status.hpp"
#include "cli/trees/config_guard.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Returns the entries whose targets are indexes of stores, and will be overwritten.
result<std::vector<std::size_t>> find_overwritten_indexes(const importer& work) {
  std::vector<std::size_t> indexes;
  operations target = work.target();
  request_window window;
  for (const std::size_t which : work.possible_stores()) {
    if (!work.is_to_be_written(which) || !window.admit()) continue;
    const auto take = [&indexes, &window, which](const result<node>& found) {
      if (found && is_config_index(found->data)) indexes.push_back(which);
      if (!found && code_of(found) != errc::no_node && code_of(found) != errc::no_auth) window.fail(found.error());
    };
    target.async_get(work.source().entries()[which].path, window.then<node>(take));
  }
  if (const auto finished = window.finish(); !finished) return finished.error();
  return indexes;
}

}  // namespace

result<void> check_store_overwrites(importer& work) {
  node_source& from = work.source();
  const auto& entries = from.entries();
  const auto indexes = find_overwritten_indexes(work);
  if (!indexes) return indexes.error();
  from.expect(*indexes);
  for (const std::size_t which : *indexes) {
    const auto wanted = from.read(which);
    if (!wanted) return wanted.error();
    const std::string& path = entries[which].path;
    if (!is_config_index(wanted->data.value_or("")))
      return error(errc::invalid_state, {}, {}, store_refusal(path, path));
  }
  // A piece that comes with its parent has been checked above.
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const std::string& path = entries[i].path;
    if (entries[i].parent != node_source::no_parent || !is_config_piece(node_name(path))) continue;
    if (!work.is_in_the_way(i) || !work.is_to_be_written(i)) continue;
    if (const auto store = config_store_of(work.target(), path))
      return error(errc::invalid_state, {}, {}, store_refusal(path, *store));
  }
  return {};
}

}  // namespace zkr::cli

#include "cli/transfer/queue_merges.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "cli/transfer/copying.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

constexpr std::array<std::string_view, 4> queue_directories{"tasks", "taken", "later", "dead"};

/// Returns the entries of the directories that hold the state of a queue, or none if `top` is not a work queue.
std::vector<std::size_t> find_queue_directories(const node_source& from, std::string_view top) {
  std::vector<std::size_t> found;
  for (const auto name : queue_directories) {
    const auto which = from.find(join_path(top, name));
    if (!which) return {};
    found.push_back(*which);
  }
  return found;
}

bool writes_at_or_below(const importer& work, std::size_t top) {
  const auto& entries = work.source().entries();
  for (std::size_t i = top; i < entries.size() && is_at_or_below(entries[i].path, entries[top].path); ++i) {
    if (work.is_to_be_written(i)) return true;
  }
  return false;
}

/// Returns a target znode that would stay in a directory of the queue although the source lacks it or has other data, or "".
result<std::string> find_foreign_state(importer& work, std::size_t directory) {
  if (work.is_missing(directory)) return std::string();
  node_source& from = work.source();
  operations target = work.target();
  const std::string& path = from.entries()[directory].path;
  const auto children = target.children(path);
  if (!children) return children.error();
  for (const std::string& name : children->names) {
    if (std::string child = join_path(path, name); !from.find(child)) return child;
  }
  if (work.is_to_be_written(directory)) return std::string();
  from.expect({directory});
  const auto wanted = from.read(directory);
  const auto kept = target.get(path);
  if (!wanted || !kept) return wanted ? kept.error() : wanted.error();
  return wanted->data.value_or("") == kept->data ? std::string() : path;
}

}  // namespace

result<void> check_queue_merges(importer& work) {
  for (const auto& one : work.source().entries()) {
    if (node_name(one.path) != queue_directories.front()) continue;
    const auto top = parent_path(one.path);
    const auto directories = find_queue_directories(work.source(), top);
    const auto is_written = [&work](std::size_t which) { return writes_at_or_below(work, which); };
    if (std::none_of(directories.begin(), directories.end(), is_written)) continue;
    for (const std::size_t directory : directories) {
      const auto foreign = find_foreign_state(work, directory);
      if (!foreign) return foreign.error();
      if (foreign->empty()) continue;
      const std::string what = fmt::format(
          "the target already has another state of the work queue {} (see {}), and a mixture of two states can lose "
          "or repeat tasks",
          top, *foreign);
      if (!work.is_move()) {
        return error(errc::invalid_state, {}, {},
                     what + "; choose another path, or save that queue with zkr export and delete it first");
      }
      warn_about_copy(work.verb(), what + "; unless you are continuing a move, check it with zkr doctor");
      break;
    }
  }
  return {};
}

}  // namespace zkr::cli

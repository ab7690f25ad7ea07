#include <fmt/format.h>

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "cli/inspect/diagnosis.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {

constexpr std::size_t many_idle_paths = 1000;

void examine_idle_paths(const std::vector<tree_node>& znodes, diagnosis& found) {
  std::map<std::string_view, std::size_t> idle_below;
  for (const auto& one : znodes) {
    if (one.stat.cversion == 0 || one.stat.num_children != 0 || one.stat.data_length != 0) continue;
    for (std::string_view at = one.path; at.size() > 1;) {
      at = parent_path(at);
      ++idle_below[at];
    }
  }
  std::erase_if(idle_below, [](const auto& entry) { return entry.second < many_idle_paths; });
  // The deepest of these znodes shows best where the paths come from.
  std::set<std::string_view> ancestors;
  for (const auto& entry : idle_below) {
    if (entry.first.size() > 1) ancestors.insert(parent_path(entry.first));
  }
  for (const auto& [path, count] : idle_below) {
    if (ancestors.contains(path)) continue;
    found.warn(std::string(path),
               fmt::format("{} znodes below it are empty and have had children, like the paths of unused locks", count),
               "if each lock has a new name, put that name last in its path, and use --temporary-path or "
               "temporary_path; delete an unused path with zkr rm (never with -r), which also deletes its ACL");
  }
}

}  // namespace zkr::cli

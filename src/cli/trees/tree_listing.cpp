#include "cli/trees/tree_listing.hpp"

#include <algorithm>
#include <clocale>

#include "cli/bulk/tree_walk.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/trees/node_line.hpp"

namespace zkr::cli {

result<std::vector<tree_node>> list_tree(const operations& on, std::optional<duration> timeout, const std::string& path,
                                         if_unreadable then) {
  std::vector<tree_node> nodes;
  const auto visit = [&nodes](tree_node& one, const error* /*unread*/) {
    nodes.push_back({std::move(one.path), {}, one.stat, one.is_readable});
  };
  if (auto walked = walk_trees(on, timeout, {path}, {.visit = visit}); !walked) return walked.error();
  if (nodes.empty()) return error(errc::no_node, "read_tree", path);
  std::sort(nodes.begin(), nodes.end(), [](const auto& a, const auto& b) { return comes_before(a.path, b.path); });
  for (const auto& one : nodes) {
    if (!one.is_readable && then == if_unreadable::fail) return error(errc::no_auth, "read_tree", one.path);
  }
  return nodes;
}

int print_unreadable(const std::vector<tree_node>& nodes, int status) {
  for (const tree_node& one : nodes) {
    if (!one.is_readable) status = print_error(error(errc::no_auth, "read", one.path));
  }
  return status;
}

nlohmann::ordered_json listed_json(const tree_node& which) {
  nlohmann::ordered_json object{{"path", which.path}, {"stat", stat_json(which.stat)}};
  if (!which.is_readable) object["readable"] = false;
  return object;
}

void match_utf8() noexcept { std::setlocale(LC_CTYPE, "C.UTF-8"); }

}  // namespace zkr::cli

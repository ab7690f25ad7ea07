#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/tree.hpp"

// The code shared by the commands that read whole subtrees.
namespace zkr::cli {

enum class if_unreadable { include, fail };
/// Returns the stats of a znode and its descendants, in the order of comes_before().
/// @param timeout  The longest wait for the next reply. Without it, the function waits as long as the session lasts.
[[nodiscard]] result<std::vector<tree_node>> list_tree(const operations& on, std::optional<duration> timeout,
                                                       const std::string& path,
                                                       if_unreadable then = if_unreadable::include);
/// Prints a line on standard error for each znode that may not be read. @return a failure status if there is such a
/// znode, and otherwise `status`.
int print_unreadable(const std::vector<tree_node>& nodes, int status);

/// `{"path": ..., "stat": ...}`.
[[nodiscard]] nlohmann::ordered_json listed_json(const tree_node& which);

/// Makes patterns treat their input as UTF-8, whatever the locale of the environment is.
void match_utf8() noexcept;

}  // namespace zkr::cli

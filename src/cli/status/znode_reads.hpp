#pragma once

#include <string>
#include <vector>

#include "zkrecipes/client.hpp"

// How the readers of recipes read many znodes at once.
namespace zkr::cli {

/// What to do about a znode that this client may not read.
enum class if_private {
  fail,     ///< Fail with no_auth. A caller that acts on the result needs the real stat of every contender.
  include,  ///< Return it with `readable` set to false.
};

/// The timeout of the client's basic operations, which --timeout sets. The calls of recipes do not use it by default.
[[nodiscard]] call_options operation_wait(const client& with);

/// Returns the sorted paths of the children `names` of `path`.
[[nodiscard]] std::vector<std::string> paths_below(const std::string& path, const std::vector<std::string>& names);

struct read_node {
  std::string path;
  zkr::node node;
  bool readable = true;  ///< If false, the data is unknown. So is the stat, if the server hides it (`czxid` is 0).
};

/// Reads znodes, and returns them in the order of `paths`. Leaves out those that no longer exist.
[[nodiscard]] result<std::vector<read_node>> read_nodes(client& with, const std::vector<std::string>& paths,
                                                        const call_options& wait,
                                                        if_private unreadable = if_private::fail);

/// Like read_nodes(), but many reads share a request. Also leaves out the znodes that may not be read.
[[nodiscard]] result<std::vector<read_node>> read_small_nodes(client& with, const std::vector<std::string>& paths);

}  // namespace zkr::cli

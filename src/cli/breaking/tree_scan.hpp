#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// What `zkr rm -r` has to know of a tree. Unlike the result of read_tree(), it is cheap enough to precede every deletion.
struct scanned_tree {
  struct znode {
    std::string path;
    std::int64_t mzxid = 0;
  };
  std::deque<znode> znodes;  ///< Parents come before their children. A znode that has vanished may be among them.
  /// The ephemeral znodes by path. A znode whose metadata the server hides counts as one if it has the name of a contender, and
  /// its stat is all zero.
  std::map<std::string, stat_t, std::less<>> ephemerals;
  std::optional<error> denied;  ///< The failed read of a znode that may have children which the scan could not list.
};

/// Whether a znode's name ends like that of a contender for a lock, a permit or a leadership.
[[nodiscard]] bool has_contender_name(std::string_view path);

/// Reads the metadata of a znode and its descendants, except for those below a znode that this client may not read. It waits
/// for as long as the session lasts, and fails with `no_node` if `root` does not exist.
[[nodiscard]] result<scanned_tree> scan_tree(const operations& on, std::string root);

}  // namespace zkr::cli

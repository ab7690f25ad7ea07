#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/progress.hpp"
#include "cli/common/stat_text.hpp"
#include "zkrecipes/tree.hpp"

// Deletes znodes only if they are unchanged since they were read. A version check is not enough, because a recreated znode starts
// again at version 0. Temporary znodes, called guards, detect a recreation; see docs/design/ownership.md.
namespace zkr::cli {

/// The part of a znode's stat that shows whether the znode has changed since.
struct node_state {
  std::int64_t mzxid = 0;
  std::int64_t pzxid = 0;
  /// The low 32 bits of the mtime. It is compared too, because servers that have lost their data reuse zxids.
  std::uint32_t mtime = 0;
  std::int32_t version = 0;
  std::int32_t aversion = 0;
  std::int32_t next_sequence = 0;

  explicit node_state(const stat_t& stat)
      : mzxid(stat.mzxid),
        pzxid(stat.pzxid),
        mtime(static_cast<std::uint32_t>(stat.mtime)),
        version(stat.version),
        aversion(stat.aversion),
        next_sequence(static_cast<std::int32_t>(next_sequence_number(stat))) {}

  /// Whether it is the same znode with the same data and ACL.
  [[nodiscard]] bool has_same_content(const node_state& other) const noexcept {
    return mzxid == other.mzxid && mtime == other.mtime && aversion == other.aversion;
  }
  /// Whether the znode has the same content, and no child was created or deleted.
  [[nodiscard]] bool is_same(const node_state& other) const noexcept {
    return has_same_content(other) && pzxid == other.pzxid;
  }
};

struct seen_node {
  std::string path;
  node_state state;
  std::int32_t bytes = 0;  ///< The size of its data.
  bool had_children = false;
};

/// Counts znodes, and remembers the first of them for a message.
struct node_tally {
  std::size_t count = 0;
  std::string first;

  void add(const std::string& path) {
    if (count++ == 0) first = path;
  }
};

struct guarded_report {
  std::size_t done = 0;
  std::size_t unknown = 0;       ///< The number of znodes for which the outcome is unknown.
  node_tally changed;            ///< Znodes that were kept, because they or their parents have changed.
  node_tally vanished;           ///< Znodes that another client or the server has deleted.
  std::optional<error> failure;  ///< The error that stopped the work.
};

/// Deletes the znodes that have not changed, children first. The children of a znode whose data has changed stay too.
/// @param nodes  in the order of `comes_before`.
[[nodiscard]] guarded_report remove_unchanged(const operations& on, const std::vector<seen_node>& nodes,
                                              progress& shown);

/// Replaces each childless znode that has not changed with a persistent znode that has the same data and ACL.
/// @param adjust  may change the ACL for the znode with this index.
[[nodiscard]] guarded_report recreate_unchanged(const operations& on, const std::vector<seen_node>& nodes,
                                                const std::function<void(std::size_t, acl_list&)>& adjust,
                                                progress& shown);

/// Whether a znode is one of the temporary guards that remove_unchanged() and recreate_unchanged() create. A killed process
/// leaves its guards behind until its session expires.
[[nodiscard]] bool is_removal_guard(const tree_node& one);

/// Deletes the guard znodes among `nodes`. That is safe even if the process that created a guard is still running: its
/// transaction requires the guard, and so fails without deleting anything.
[[nodiscard]] result<void> remove_guards(operations on, const std::vector<tree_node>& nodes);

}  // namespace zkr::cli

#pragma once

#include <string>
#include <vector>

#include "cli/status/lock_status.hpp"
#include "zkrecipes/recipes/partition_map.hpp"

// The reader of partition groups; see recipes/partition_group/PROTOCOL.md.
namespace zkr::cli {

struct group_status {
  partition_map map;
  std::vector<int> crash_looping = {};
  std::int64_t restarts = 0;  ///< The highest number of restarts of any crash-looping partition.
  std::vector<std::string> persistent_claims = {};
  lock_status planner = {};
  std::optional<std::int64_t> paused_ms = {};  ///< When the group was paused, or when it last grew during the pause.

  [[nodiscard]] std::size_t present_members() const;
  [[nodiscard]] std::size_t unowned() const;
  [[nodiscard]] std::size_t moving() const;
};

/// Formats ascending numbers as in "0-3,7". If there are more than `most_ranges` ranges, the text ends in "...".
[[nodiscard]] std::string number_ranges(const std::vector<int>& numbers, std::size_t most_ranges = 8);

/// Returns the number of restarts if the epoch znode of a partition shows a crash loop, and otherwise 0.
[[nodiscard]] std::int64_t crash_loop_restarts(const node& epoch, std::int64_t now_ms);

/// Whether `path` is a partition group, and this client may read its configuration.
[[nodiscard]] bool is_partition_group(client& with, const std::string& path, const call_options& wait = {});

/// @param map  A result of partition_admin::status().
[[nodiscard]] result<group_status> read_group_status(client& with, const std::string& path, partition_map map);
/// @param earlier  The group's map from a moment ago, or null. It is normal for a partition to move between members, so
/// a move is reported only if both maps show it.
[[nodiscard]] recipe_findings judge_group(const std::string& path, const group_status& group,
                                          const partition_map* earlier, std::int64_t now_ms);

/// Returns a holder for each owned partition, with the owner's ID as its data, and a waiter for each member that owns none.
[[nodiscard]] result<lock_status> read_group_owners(client& with, const std::string& path);

}  // namespace zkr::cli

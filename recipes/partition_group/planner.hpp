#pragma once

#include <vector>

#include "recipes/partition_group/group_records.hpp"

namespace zkr::recipes::partitions {

struct planned_member {
  member_plan plan;
  /// The member has left, but its grace period has not ended. It keeps its partitions, and gets no new ones.
  bool absent = false;

  friend bool operator==(const planned_member&, const planned_member&) = default;
};

/// Computes the next plan from the current one, which may be incomplete or name a partition twice. The result has the same
/// members in the same order. PROTOCOL.md lists the properties of this pure function.
[[nodiscard]] std::vector<planned_member> next_plan(const group_config& config, std::vector<planned_member> members);

}  // namespace zkr::recipes::partitions

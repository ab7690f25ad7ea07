#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/progress.hpp"
#include "zkrecipes/client.hpp"

namespace zkr::cli {

struct doomed_node {
  std::string path;
  /// It goes only if this is still its last change; 0: whatever has become of it.
  std::int64_t mzxid = 0;
  std::int32_t version = any_version;
  std::int32_t aversion = any_version;
  std::int64_t next_sequence = 0;
};

struct removal_report {
  std::size_t removed = 0;
  std::size_t unknown = 0;  ///< The number of deletes whose outcome is unknown.
  std::size_t left = 0;     ///< They have changed, or have children that stay.
  std::string first_left;
  std::optional<error> failure;  ///< It was the end.
};

/// Removes nodes without waiting for each. What is gone already is as good.
/// @param nodes  parents before their children.
[[nodiscard]] removal_report remove_nodes(const client& with, const std::vector<doomed_node>& nodes, progress& shown);

}  // namespace zkr::cli

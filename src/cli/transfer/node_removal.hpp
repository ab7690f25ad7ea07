#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/common/progress.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::cli {

struct removal_report {
  std::size_t removed = 0;
  std::size_t unknown = 0;       ///< The number of deletes whose outcome is unknown.
  std::string first_left;        ///< A znode that has children that stay, or "".
  std::optional<error> failure;  ///< It ended the work.
};

/// Deletes znodes whatever their data is, without waiting for each. It is not an error if one is already gone.
/// @param paths  parents before their children.
[[nodiscard]] removal_report remove_nodes(operations on, const std::vector<std::string>& paths, progress& shown);

}  // namespace zkr::cli

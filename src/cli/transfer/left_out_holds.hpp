#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/common/connection.hpp"
#include "zkrecipes/tree.hpp"

// Reservations and pauses are never copied. Unlike an ephemeral znode, they have no process that would create them in the target.
namespace zkr::cli {

/// Returns a sentence for each reservation and each pause among `znodes` that has not expired.
/// @param clock  The servers that have the znodes. Without them, or without a stat, nothing counts as expired.
[[nodiscard]] std::vector<std::string> find_holds(const std::vector<tree_node>& znodes,
                                                  const connection_settings* clock);

/// Prints the result of find_holds() as warnings.
void warn_about_holds(std::string_view verb, const std::vector<std::string>& holds);

}  // namespace zkr::cli

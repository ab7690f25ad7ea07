#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/transfer/live_tree.hpp"
#include "cli/transfer/location.hpp"
#include "zkrecipes/tree.hpp"

// Checks for problems that a copy can have although every znode was copied correctly.
namespace zkr::cli {

/// Checks the source after all its znodes have been read. Fails if the subtree was deleted meanwhile, or if a change may have
/// made the copy of a recipe inconsistent. Warns about any other change, and about a job history that the copy leaves out.
[[nodiscard]] result<void> check_copied_source(const tree_end& from, live_tree& tree, std::string_view verb);

/// Returns "the work queue /q" if a change may have made the copy of that recipe inconsistent, and otherwise "".
[[nodiscard]] std::string torn_recipe(const live_tree& tree, const live_tree::change& changed);

/// Returns the path of the history if the source is a scheduled job. The history is a sibling of the job's znode.
[[nodiscard]] std::optional<std::string> job_history_beside(const tree_end& from);

/// Prints a warning if a quota applies to the source or one of its descendants. Quotas are stored by path, in /zookeeper.
void warn_about_quotas(const tree_end& from, std::string_view verb);

/// Returns a warning for each unexpired lock reservation and election pause among `znodes`. The target will lack them,
/// because they are never copied and no running process recreates them.
/// @param clock The servers that have the znodes. Without these servers, or without a stat, nothing counts as expired.
[[nodiscard]] std::vector<std::string> find_holds(const std::vector<tree_node>& znodes,
                                                  const connection_settings* clock);

/// Prints the result of find_holds() as warnings.
void warn_about_holds(std::string_view verb, const std::vector<std::string>& holds);

}  // namespace zkr::cli

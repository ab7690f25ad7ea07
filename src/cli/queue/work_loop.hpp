#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

namespace zkr::cli {

/// The settings of `zkr queue work`.
struct work_settings {
  work_queue_options queue;
  std::optional<std::uint64_t> most_tasks;  ///< Exit after this many runs of the command.
  bool until_empty = false;
  std::optional<int> reject_status;  ///< The command's exit status that moves the task to the dead letters at once.
  std::vector<std::string> command;
};

/// Checks the ACLs, and that the path is not part of a scheduled job or of another queue. Without --acl, it chooses
/// `queue.acl`. @return an exit status.
int prepare_queue(const client& with, const connection_settings& settings, work_queue_options& queue,
                  const call_options& wait);

/// Runs the command once for each task, one at a time. @return the tool's exit status.
int run_queue_worker(const connection_settings& connection, const work_settings& settings,
                     const inherited_signals& signals);

}  // namespace zkr::cli

#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::cli {

/// The settings of `zkr shard`.
struct shard_settings {
  /// The tool enforces `drain_timeout` itself, so that the library never releases a partition whose command still runs.
  partition_group_options group;
  std::optional<duration> restart_grace;  ///< If it is set, a signal leaves the partitions reserved for this long.
  std::optional<duration> warn_before;
  std::optional<duration> checkpoint_every;
  bool restart = false;  ///< Whether to rerun a command that has exited by itself.
  std::vector<std::string> command;
};

/// Joins the group, and runs the command once for each partition that this member owns. @return the tool's exit status.
int run_shard(const connection_settings& connection, const shard_settings& settings, const inherited_signals& signals);

}  // namespace zkr::cli

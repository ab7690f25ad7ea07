#pragma once

#include <sys/types.h>

#include <optional>

#include "cli/supervisor/lent_terminal.hpp"
#include "cli/supervisor/supervisor_messages.hpp"
#include "core/descriptor.hpp"

namespace zkr::cli {

/// How often SIGKILL is repeated while descendants remain, because one of them may have forked meanwhile.
inline constexpr int kill_interval_ms = 10;
/// Replaces `kill_interval_ms` once the processes that survive SIGKILL have been reported.
inline constexpr int survivor_kill_interval_ms = 250;

/// A zkr process whose COMMAND contains this process. It lends the terminal to its COMMAND on demand.
struct outer_tool {
  pid_t group = 0;
  /// The supervisor of that zkr. SIGCONT makes it check at once whether a stopped descendant needs the terminal.
  pid_t supervisor_pid = 0;
};

/// Returns the zkr whose command has the process group `group`, if there is one.
[[nodiscard]] std::optional<outer_tool> outer_tool_of(pid_t group);

/// Whether `process` belongs to the command of a zkr in the process group `tool_group`, at any depth.
[[nodiscard]] bool is_supervised_from(pid_t tool_group, pid_t process);

/// The main function of the supervisor, the command's parent. It follows the tool's instructions from `socket`, and exits
/// when the tool or the reaper has exited and no process of the command is left. It then reports that to `all_clear`.
/// All signals must be blocked.
[[noreturn]] void run_supervisor(detail::descriptor socket, int all_clear, pid_t reaper, lent_terminal& terminal,
                                 const command_spec& command);

}  // namespace zkr::cli

#pragma once

#include <sys/types.h>

#include <vector>

#include "core/process_info.hpp"

// Finds and signals the descendants of this process, whatever their process group or session. The process must be a
// child subreaper (PR_SET_CHILD_SUBREAPER), so that orphans remain its descendants, and must have a single thread.
namespace zkr::cli {

using detail::process_info;
using detail::read_process;

/// How to find the children of a process.
enum class child_lookup {
  children_files,  ///< Read /proc/PID/task/TID/children. The kernel needs CONFIG_PROC_CHILDREN.
  scan,            ///< Read the parent of every process in /proc, which takes longer.
};

/// Whether the kernel lets a process become a child subreaper. Some emulators and sandboxes do not.
[[nodiscard]] bool supports_subreapers() noexcept;

/// Returns `children_files` if the kernel supports it.
[[nodiscard]] child_lookup best_child_lookup();

/// Lists the descendants, parents before their children. The list can miss a process that is created or orphaned during
/// the call, but it never contains a process that is not a descendant.
[[nodiscard]] std::vector<process_info> list_descendants(child_lookup lookup);

/// Whether a process has the same standard error as this one. It is also true if we may not inspect that process.
[[nodiscard]] bool may_share_standard_error(pid_t process);

/// Signals a listed process. Does nothing if the process has exited, even if another process has its PID by now.
void signal_process(const process_info& process, int signal);

/// Sends SIGKILL to every descendant that it finds. Reap children and call it again until `has_children()` is false.
void kill_descendants(child_lookup lookup);

/// Whether this process has a child, running or not yet reaped. A subreaper without children has no descendants. Unlike
/// list_descendants(), this check cannot miss a process.
[[nodiscard]] bool has_children() noexcept;

/// Whether a child that was not yet reaped is in this process group. If so, the group's ID has not been reused.
[[nodiscard]] bool has_child_in_group(pid_t group) noexcept;

}  // namespace zkr::cli

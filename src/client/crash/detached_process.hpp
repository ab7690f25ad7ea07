#pragma once

#include <string>
#include <vector>

namespace zkr::detail {

/// Starts a program as an orphan in a Unix session of its own, with all signals blocked.
///
/// This neither copies the address space nor runs `pthread_atfork` handlers. The caller gets no SIGCHLD, and its calls of
/// `wait` see no child, unless it adopts orphans (as PID 1 or as a child subreaper).
///
/// @param arguments  the first is the path of the program.
/// @param inherited  descriptors that the program inherits although they are marked close-on-exec.
/// @return 0, or the value of `errno`.
[[nodiscard]] int start_detached(const std::vector<std::string>& arguments, const std::vector<std::string>& environment,
                                 const std::vector<int>& inherited);

}  // namespace zkr::detail

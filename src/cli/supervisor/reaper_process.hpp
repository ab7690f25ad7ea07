#pragma once

#include "cli/supervisor/supervisor_messages.hpp"
#include "core/descriptor.hpp"

namespace zkr::cli {

/// The main function of the reaper, the process between the tool and the supervisor. It starts the supervisor, resumes
/// it if it is stopped, and kills the command's processes if the supervisor is killed.
///
/// The tool cannot do this itself, for two reasons. The tool may be stopped. It may also have inherited children from a
/// shell, and as a subreaper it could not tell the orphans of those children from the orphans of the command.
///
/// @param all_clear  the write end of the pipe of `supervisor::all_clear()`.
[[noreturn]] void run_reaper(detail::descriptor socket, int all_clear, const command_spec& command);

}  // namespace zkr::cli

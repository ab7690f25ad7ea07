#pragma once

#include <string>

namespace zkr::cli {

/// Whether a command can be run, by the rules of execvp; says on standard error why not. Asked at once rather than after a
/// wait of hours. @return exit_status::ok, cannot_run or no_such_command.
int check_runnable(const std::string& program);
/// The same check without a message.
[[nodiscard]] bool is_runnable(const std::string& program);

/// As a shell has it: the command's status, or 128 and the number of the signal that ended it.
[[nodiscard]] int exit_status_of(int wait_status);

}  // namespace zkr::cli

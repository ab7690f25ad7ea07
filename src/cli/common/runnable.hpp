#pragma once

#include <string>

namespace zkr::cli {

/// Checks whether a command can be run, by the rules of execvp, and prints the reason on standard error if not. Call it
/// early, so that the error does not come after hours of waiting. @return exit_status::ok, cannot_run or
/// no_such_command.
int check_runnable(const std::string& program);
/// Like check_runnable(), but prints no message.
[[nodiscard]] bool is_runnable(const std::string& program);

/// Converts a wait status as a shell does: to the exit status, or to 128 plus the number of the terminating signal.
[[nodiscard]] int exit_status_of(int wait_status);

}  // namespace zkr::cli

#pragma once

#include <CLI/CLI.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/arguments.hpp"

// Explains why a command line was rejected. The parser's own messages often name only a consequence of the user's mistake.
namespace zkr::cli {

/// Whether the value of this option is a line for /bin/sh.
[[nodiscard]] bool takes_shell_command(const CLI::Option& option);

/// Prints `problem` and where to find the help of `command`. @return exit_status::usage.
[[nodiscard]] int usage_error(const CLI::App& command, std::string_view problem);

/// Prints the usage error for an unknown command or option. @return exit_status::usage.
[[nodiscard]] int reject_unknown_word(const unknown_word& unknown);

/// Prints the usage error for a command line that `app` has failed to parse. @return exit_status::usage.
/// @param typed  the arguments, without a COMMAND that the tool would run.
[[nodiscard]] int reject_command_line(const CLI::App& app, const CLI::ParseError& problem,
                                      const std::vector<std::string>& typed);

/// Prints a usage error if the -h, --help or --version that `app` has parsed was probably not meant as such.
/// @return exit_status::usage in that case.
[[nodiscard]] std::optional<int> reject_accidental_help(const CLI::App& app, const std::vector<std::string>& typed);

}  // namespace zkr::cli

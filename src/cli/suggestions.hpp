#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <string_view>

// Advice for a command or an option that the tool does not have.
namespace zkr::cli {

/// Returns the nearest subcommands of `parent`, as in " (did you mean 'lock'?)", or our equivalent of a command of
/// zkCli.sh. The text is empty if there is no such advice.
[[nodiscard]] std::string suggest_command(const CLI::App& parent, std::string_view word);

/// Like suggest_command(), for the options of `command` and the global options. `word` has its hyphens, but no value.
[[nodiscard]] std::string suggest_option(const CLI::App& command, std::string_view word);

/// Like suggest_command(), for a key in the file of defaults. A key can name only an option of its own section.
[[nodiscard]] std::string suggest_key(const CLI::App& command, std::string_view key);

/// Returns the whole message for a word that is not a subcommand of `parent`.
[[nodiscard]] std::string unknown_command_message(const CLI::App& parent, std::string_view word);

/// Returns the message for a command line that names no subcommand of `parent`.
[[nodiscard]] std::string missing_command_message(const CLI::App& parent);

}  // namespace zkr::cli

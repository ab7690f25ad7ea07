#pragma once

#include <CLI/CLI.hpp>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

// Prepares the arguments for the parser. Which options exist, and which of them take a value, is read from the parser.
namespace zkr::cli {

/// Returns the index of the command's name: the first argument that is neither a global option nor its value. Returns the
/// number of arguments if there is no such argument.
[[nodiscard]] std::size_t command_index(const CLI::App& app, const std::vector<std::string>& arguments);

/// Whether a command takes a COMMAND after `--`, and runs it.
enum class wrapped_command { none, optional, required };
[[nodiscard]] wrapped_command wrapped_command_of(const CLI::App& command);

/// Removes and returns the COMMAND that the chosen command will run, because the parser would look for the tool's
/// own options in it. COMMAND follows `--`. For `lock` it can also follow PATH directly, as with flock(1).
/// @param index  the result of `command_index`; `app` must have that command.
[[nodiscard]] std::vector<std::string> take_wrapped_command(const CLI::App& app, std::vector<std::string>& arguments,
                                                            std::size_t index);

/// Replaces `--option=` with `--option` and an empty argument. The parser would take the next argument as the value.
void separate_empty_values(const CLI::App& app, std::vector<std::string>& arguments);

/// Makes an empty value a usage error for every option and positional argument of `app` and its commands, except for
/// those of `allow_empty()`. An empty value usually comes from a shell variable that is not set.
void reject_empty_values(CLI::App& app);

/// Returns the command of `app` with this name, or null.
[[nodiscard]] const CLI::App* find_command(const CLI::App& app, const std::string& name);

/// Returns the commands directly below `app`.
[[nodiscard]] std::vector<const CLI::App*> subcommands_of(const CLI::App& app);

/// Returns the words that select a command, such as "config get". They are empty for the tool itself.
[[nodiscard]] std::string command_path(const CLI::App& command);

/// Returns the innermost command that `app` has parsed, or `app` itself.
[[nodiscard]] const CLI::App& chosen_command(const CLI::App& app);

/// Returns the arguments that `app` did not recognize, as they were typed.
[[nodiscard]] std::vector<std::string> unexpected_arguments(const CLI::App& app);

struct unknown_word {
  const CLI::App* command = nullptr;  ///< The command that has no such subcommand or option.
  std::string word;                   ///< The argument, without any `=VALUE`, because the value may be a password.
  std::size_t index = 0;
  bool is_option = false;
};

/// Returns the first argument before `--` that should be a command or an option, but is none. A long option with only one
/// hyphen counts as unknown.
[[nodiscard]] std::optional<unknown_word> find_unknown_word(const CLI::App& app,
                                                            const std::vector<std::string>& arguments);

/// Lets the read-only commands accept /app/ for /app. Other commands reject the trailing slash, because /app/$NAME becomes
/// /app/ if $NAME is unset. The exports reject it too. Other commands that read a whole subtree accept it only if they print
/// to a terminal.
void accept_trailing_slashes(CLI::App& app);

/// Stops the parser from splitting `[a,b]`, and from taking `++` as the end of a command.
/// Call it last, so that all checks see the values as they were typed. `index` is that of the command.
void keep_values_literal(CLI::App& app, std::vector<std::string>& arguments, std::size_t index);

/// Throws the parser's error if an option's environment variable has an invalid value, which CLI11 2.4 and later ignore.
/// Call it after parsing.
void reject_invalid_variables(CLI::App& app);

}  // namespace zkr::cli

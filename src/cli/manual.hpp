#pragma once

#include <string>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's own
class App;
}

// Generates shell completions and man pages from the same declarations as --help.
namespace zkr::cli {

/// An option or a subcommand that may follow a command.
struct known_word {
  std::string text;
  std::string meaning;
  bool takes_value = false;
  bool is_command = false;
  std::string values{};  ///< What to offer as the value of an option, separated by spaces.
};

/// A command and the words that may follow it. Its name is a path such as "config get", or "" for the tool itself.
struct known_command {
  std::string name;
  std::vector<known_word> words;
};

[[nodiscard]] std::vector<known_command> all_commands(const CLI::App& app);

/// Returns the completion script for bash, zsh or fish.
[[nodiscard]] std::string completion_for(const std::string& shell, const std::vector<known_command>& commands);
/// Returns the man page of `command` as roff, or that of the tool if `command` is "". The result is empty if there is
/// no such command.
[[nodiscard]] std::string manual_page(const CLI::App& app, const std::string& command, const std::string& version);

}  // namespace zkr::cli

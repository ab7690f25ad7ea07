#include "cli/usage_error.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/common/exit_status.hpp"
#include "cli/common/runnable.hpp"
#include "cli/common/text.hpp"
#include "cli/suggestions.hpp"

namespace zkr::cli {
namespace {

/// Prints a usage error if an unexpected argument may be the start of a COMMAND that lacks the `--` before it. The
/// parser has then taken COMMAND's options, such as -h, for options of zkr.
std::optional<int> reject_command_without_dashes(const CLI::App& app, const std::vector<std::string>& typed,
                                                 const std::optional<unknown_word>& unknown) {
  const CLI::App& chosen = chosen_command(app);
  const auto left = unexpected_arguments(app);
  if (wrapped_command_of(chosen) == wrapped_command::none || left.empty() || left.front().starts_with('-'))
    return std::nullopt;
  const auto position = static_cast<std::size_t>(std::find(typed.begin(), typed.end(), left.front()) - typed.begin());
  if (unknown && unknown->index < position) return std::nullopt;  // The argument may be an unknown option's value.
  return usage_error(
      chosen, fmt::format("the argument '{}' was not expected; if it begins COMMAND, put -- before it", left.front()));
}

bool asks_for_help(const std::string& word) {
  if (word.starts_with("--")) return word == "--help" || word == "--version";
  return word.starts_with('-') && word.find('h') != std::string::npos;
}

/// In `zkr register /r df -h` and `zkr watch /w --exec df -h`, the parser accepts `df` as a value and takes -h as a
/// request for help, although -h is an option of `df`.
std::optional<int> reject_help_after_program(const CLI::App& app, const std::vector<std::string>& typed) {
  const CLI::App& chosen = chosen_command(app);
  const auto help = std::ranges::find_if(typed, asks_for_help);
  if (help == typed.end()) return std::nullopt;
  for (const CLI::Option* option : chosen.get_options()) {
    const bool may_begin_command = option->get_positional() && wrapped_command_of(chosen) != wrapped_command::none;
    // After the value of an option such as --exec, --help is probably meant for zkr, but -h for the unquoted command.
    if (!may_begin_command && (!takes_shell_command(*option) || *help == "--help")) continue;
    for (const std::string& word : option->results()) {
      if (std::find(typed.begin(), help, word) == help || !is_runnable(word)) continue;
      const auto remedy = may_begin_command ? fmt::format("put -- before '{}'", word)
                                            : "put quotes around the whole value of " + option->get_name();
      return usage_error(chosen, fmt::format("{} follows the program '{}'; if it is an option of that program, {}",
                                             *help, word, remedy));
    }
  }
  return std::nullopt;
}

/// Whether the parser's error names a positional argument. The real cause may be an unknown option, whose value the parser
/// takes for a positional argument.
bool blames_positional(const CLI::App& command, std::string_view message) {
  return std::ranges::any_of(command.get_options(), [message](const CLI::Option* option) {
    return option->get_positional() && message.starts_with(option->get_name() + ":");
  });
}

}  // namespace

bool takes_shell_command(const CLI::Option& option) {
  return option.check_lname("check") || option.check_lname("command") || option.check_lname("exec");
}

int usage_error(const CLI::App& command, std::string_view problem) {
  const std::string path = command_path(command);
  return exit_with(exit_status::usage, "{}; see zkr {}{}--help", printable(problem), path, path.empty() ? "" : " ");
}

int reject_unknown_word(const unknown_word& unknown) {
  const CLI::App& command = *unknown.command;
  if (!unknown.is_option) return usage_error(command, unknown_command_message(command, unknown.word));
  return usage_error(command,
                     fmt::format("unknown option '{}'{}", unknown.word, suggest_option(command, unknown.word)));
}

int reject_command_line(const CLI::App& app, const CLI::ParseError& problem, const std::vector<std::string>& typed) {
  const auto unknown = find_unknown_word(app, typed);
  if (const auto status = reject_command_without_dashes(app, typed, unknown)) return *status;
  const CLI::App& chosen = chosen_command(app);
  const bool has_extras = dynamic_cast<const CLI::ExtrasError*>(&problem) != nullptr;
  const bool lacks_subcommand =
      dynamic_cast<const CLI::RequiredError*>(&problem) != nullptr && !subcommands_of(chosen).empty();
  if (unknown && (!unknown->is_option || has_extras || lacks_subcommand || blames_positional(chosen, problem.what()) ||
                  !suggest_option(*unknown->command, unknown->word).empty())) {
    return reject_unknown_word(*unknown);
  }
  if (lacks_subcommand) return usage_error(chosen, missing_command_message(chosen));
  const auto left = unexpected_arguments(app);
  if (!has_extras || left.empty()) return usage_error(chosen, problem.what());
  const bool is_one = left.size() == 1;
  return usage_error(chosen, fmt::format("the {} '{}' {} not expected", is_one ? "argument" : "arguments",
                                         fmt::join(left, "' '"), is_one ? "was" : "were"));
}

std::optional<int> reject_accidental_help(const CLI::App& app, const std::vector<std::string>& typed) {
  const auto unknown = find_unknown_word(app, typed);
  if (const auto status = reject_command_without_dashes(app, typed, unknown)) return status;
  if (const auto status = reject_help_after_program(app, typed)) return status;
  if (!unknown || !unknown->is_option || unknown->word.starts_with("--") || unknown->word == "-help")
    return std::nullopt;
  // The parser reads `-shared` as -s -h, and the tool would exit with status 0 without having run its COMMAND.
  if (unknown->word.find('h') == std::string::npos) return std::nullopt;
  return reject_unknown_word(*unknown);
}

}  // namespace zkr::cli

#include "cli/arguments.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string_view>

#include "cli/common/command_line.hpp"
#include "cli/common/text.hpp"
#include "cli/files/text_lines.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Finds the option `name` in this command or in a parent command. Returns null if there is none.
const CLI::Option* find_option(const CLI::App& command, const std::string& name) {
  for (const CLI::App* scope = &command; scope != nullptr; scope = scope->get_parent()) {
    if (const auto* option = scope->get_option_no_throw(name)) return option;
  }
  return nullptr;
}

bool option_has_value(const CLI::App& command, const std::string& name) {
  const auto* const option = find_option(command, name);
  return option != nullptr && option->get_items_expected_max() > 0;
}

/// A negative number is not an option.
bool looks_like_option(std::string_view word) {
  const std::size_t name = word.starts_with("--") ? 2 : 1;
  return word.starts_with('-') && word.size() > name && is_ascii_alphanumeric(word[name]) &&
         (word[1] < '0' || word[1] > '9');
}

bool is_known_option(const CLI::App& command, const std::string& name) {
  if (name.starts_with("--")) return find_option(command, name) != nullptr;
  if (name.size() > 2 && find_option(command, "-" + name) != nullptr) return false;
  for (const char letter : std::string_view(name).substr(1)) {
    if (find_option(command, {'-', letter}) == nullptr) return false;
    if (option_has_value(command, {'-', letter})) break;
  }
  return true;
}

/// Whether the argument after `word` is the value of an option in `word`, which starts with a hyphen.
bool is_followed_by_value(const CLI::App& command, const std::string& word) {
  if (word.starts_with("--")) return option_has_value(command, word);
  for (std::size_t at = 1; at < word.size(); ++at) {  // short options can be combined, as in -xw 5
    if (option_has_value(command, {'-', word[at]})) return at + 1 == word.size();
  }
  return false;
}

/// Returns the index of the first argument from `at` on that is neither an option nor its value.
std::size_t skip_options(const CLI::App& command, const std::vector<std::string>& arguments, std::size_t at) {
  while (at < arguments.size() && arguments[at].starts_with('-')) {
    at += is_followed_by_value(command, arguments[at]) ? 2 : 1;
  }
  return std::min(at, arguments.size());
}

/// Whether the command `queue` at `index` is followed by `action`.
bool names_queue_action(const CLI::App& app, const std::vector<std::string>& arguments, std::size_t index,
                        std::string_view action) {
  if (index >= arguments.size() || arguments[index] != "queue") return false;
  const std::size_t next = skip_options(*find_command(app, "queue"), arguments, index + 1);
  return next < arguments.size() && arguments[next] == action;
}

/// A marker that stops the parser from interpreting an argument's special syntax. No real argument can contain NUL.
constexpr char literal_mark = '\0';

void restore_literal_values(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    if (option->get_items_expected_max() == 0) continue;
    option->transform([](std::string value) {
      std::erase(value, literal_mark);
      return value;
    });
  }
  for (CLI::App* command : app.get_subcommands({})) restore_literal_values(*command);
}

/// Whether this command reads a whole subtree and its result may be used by another program, not just shown on a
/// terminal.
bool passes_subtree_on(const CLI::App& command) {
  constexpr std::array tree_readers{"data log", "doctor", "overview", "tree"};
  const auto has = [&command](const char* name) {
    const auto* const option = command.get_option_no_throw(name);
    return option != nullptr && option->count() > 0;
  };
  if (!command.parsed()) return false;
  if (command.get_name() == "export") return true;
  const bool reads_subtree =
      std::find(tree_readers.begin(), tree_readers.end(), command_path(command)) != tree_readers.end() || has("--tree");
  return reads_subtree && (::isatty(STDOUT_FILENO) == 0 || has("--exec"));
}

}  // namespace

const CLI::App* find_command(const CLI::App& app, const std::string& name) {
  const auto found = app.get_subcommands([&name](const CLI::App* command) { return command->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

std::vector<const CLI::App*> subcommands_of(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App*) { return true; });
}

std::string command_path(const CLI::App& command) {
  const CLI::App* const parent = command.get_parent();
  if (parent == nullptr) return {};
  return parent->get_parent() == nullptr ? command.get_name() : command_path(*parent) + " " + command.get_name();
}

const CLI::App& chosen_command(const CLI::App& app) {
  const CLI::App* chosen = &app;
  while (!chosen->get_subcommands().empty()) chosen = chosen->get_subcommands().front();
  return *chosen;
}

std::vector<std::string> unexpected_arguments(const CLI::App& app) {
  auto left = app.remaining(true);
  std::erase(left, "--");
  for (auto& word : left) std::erase(word, literal_mark);
  return left;
}

std::optional<unknown_word> find_unknown_word(const CLI::App& app, const std::vector<std::string>& arguments) {
  const CLI::App* command = &app;
  for (std::size_t at = 0; at < arguments.size() && arguments[at] != "--"; ++at) {
    const std::string& word = arguments[at];
    if (looks_like_option(word)) {
      const std::string name = word.substr(0, word.find('='));
      if (!is_known_option(*command, name)) return unknown_word{command, name, at, true};
      if (is_followed_by_value(*command, word)) ++at;
    } else if (const auto* inner = find_command(*command, word)) {
      command = inner;
    } else if (!subcommands_of(*command).empty()) {
      return unknown_word{command, word, at, false};
    }
  }
  return std::nullopt;
}

void accept_trailing_slashes(CLI::App& app) {
  // `find` and `grep` are not in this list. If $NAME is unset, /app/$NAME would make them search all of /app, and a script
  // could then pass every result to a command that writes.
  constexpr std::array readers{"acl get",     "check",    "config get", "config history", "config watch",
                               "data export", "data log", "doctor",     "export",         "get",
                               "history",     "ls",       "overview",   "queue status",   "stat",
                               "tree",        "watch",    "who"};
  for (CLI::App* command : app.get_subcommands({})) accept_trailing_slashes(*command);
  if (std::find(readers.begin(), readers.end(), command_path(app)) == readers.end()) return;
  for (CLI::Option* option : app.get_options()) {
    if (option->get_name() != "PATH" && option->get_type_name() != "PATH") continue;
    const auto without_slash = [&app](std::string& path) -> std::string {
      if (path.size() <= 1 || !path.ends_with('/') || path.ends_with("//")) return {};
      path.pop_back();
      if (!passes_subtree_on(app) || !check_path(path)) return {};
      return fmt::format(
          "{0}/ ends with a slash, as it would if a shell variable were not set; to read all of {0}, remove the slash",
          path);
    };
    option->transform(CLI::Validator(without_slash, ""));
  }
}

std::size_t command_index(const CLI::App& app, const std::vector<std::string>& arguments) {
  return skip_options(app, arguments, 0);
}

wrapped_command wrapped_command_of(const CLI::App& command) {
  const std::string& name = command.get_name();
  if (name == "elect" || name == "register") return wrapped_command::optional;
  if (name == "lock" || name == "cron" || name == "shard" || name == "work") return wrapped_command::required;
  return wrapped_command::none;
}

std::vector<std::string> take_wrapped_command(const CLI::App& app, std::vector<std::string>& arguments,
                                              std::size_t index) {
  const std::string name = arguments[index];
  const CLI::App* chosen = find_command(app, name);
  if (names_queue_action(app, arguments, index, "work")) chosen = find_command(*chosen, "work");
  if (wrapped_command_of(*chosen) == wrapped_command::none) return {};
  const auto at = [&arguments](std::size_t i) { return arguments.begin() + static_cast<std::ptrdiff_t>(i); };
  const auto dashes = std::find(at(index), arguments.end(), "--");
  // For `lock`, COMMAND may follow PATH without `--`, and may end with `--`. If words follow a `--`, they are COMMAND. An
  // extra word between PATH and that `--` is a usage error, because it may be half of an unquoted value.
  const bool follows_path = name == "lock" && arguments.end() - dashes <= 1;
  const std::size_t path = skip_options(*chosen, arguments, index + 1);
  const auto end = follows_path ? std::min(dashes, at(skip_options(*chosen, arguments, path + 1))) : dashes;
  std::vector<std::string> wrapped(end == dashes && end != arguments.end() ? end + 1 : end, arguments.end());
  arguments.erase(end, arguments.end());
  return wrapped;
}

void separate_empty_values(const CLI::App& app, std::vector<std::string>& arguments) {
  const CLI::App* command = &app;
  for (std::size_t at = 0; at < arguments.size() && arguments[at] != "--"; ++at) {
    std::string& word = arguments[at];
    if (!word.starts_with('-')) {
      if (const auto* inner = find_command(*command, word)) command = inner;
    } else if (word.starts_with("--") && word.ends_with('=') &&
               option_has_value(*command, word.substr(0, word.size() - 1))) {
      word.pop_back();
      arguments.emplace(arguments.begin() + static_cast<std::ptrdiff_t>(++at));
    } else if (is_followed_by_value(*command, word)) {
      ++at;
    }
  }
}

void keep_values_literal(CLI::App& app, std::vector<std::string>& arguments, std::size_t index) {
  // For `queue put`, mark the words after `--` as literal values. CLI11 itself ignores a `--` that follows the first DATA.
  const auto dashes = std::find(arguments.begin(), arguments.end(), "--");
  if (dashes != arguments.end() && names_queue_action(app, arguments, index, "put")) {
    for (auto word = arguments.erase(dashes); word != arguments.end(); ++word) word->insert(0, 1, literal_mark);
  }
  for (auto& word : arguments) {
    if (word == "++" || word.ends_with(']')) word += literal_mark;
  }
  restore_literal_values(app);
}

void reject_invalid_variables(CLI::App& app) {
  for (CLI::Option* option : app.get_options()) {
    const char* const value = option->count() == 0 ? std::getenv(option->get_envname().c_str()) : nullptr;
    if (value != nullptr && *value != '\0') option->add_result(std::string(value))->run_callback();
  }
  for (CLI::App* command : app.get_subcommands()) reject_invalid_variables(*command);
}

void reject_empty_values(CLI::App& app) {
  const CLI::Validator not_empty(
      [](const std::string& value) { return std::string(value.empty() ? "the value must not be empty" : ""); }, "");
  for (CLI::Option* option : app.get_options()) {
    // Add the test as a CLI11 transformation instead of a check, so that it runs before the option's own checks.
    if (option->get_items_expected_max() > 0 && !allows_empty(*option)) option->transform(not_empty);
  }
  for (CLI::App* command : app.get_subcommands({})) reject_empty_values(*command);
}

}  // namespace zkr::cli

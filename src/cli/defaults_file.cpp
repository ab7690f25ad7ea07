#include "cli/defaults_file.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <istream>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "cli/arguments.hpp"
#include "cli/common/text.hpp"
#include "cli/files/defaults_text.hpp"
#include "cli/files/limits.hpp"
#include "cli/files/text_lines.hpp"
#include "cli/suggestions.hpp"
#include "cli/usage_error.hpp"
#include "core/ascii.hpp"
#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

std::string defaults_file_of_environment() {
  const char* const named = std::getenv("ZKR_CONFIG");
  return named == nullptr ? "" : named;
}

/// Checks every line of the file against the parser's options, and passes on those that apply to the chosen command.
class defaults_reader final : public CLI::ConfigINI {
 public:
  defaults_reader(const CLI::App& app, std::string& problem) : app_(app), problem_(problem) {}

  std::vector<CLI::ConfigItem> from_config(std::istream& from) const override {
    if (app_.get_config_ptr()->count() > 1) {  // only some versions of CLI11 reject this
      problem_ = "--config can be given only once";
      return {};
    }
    auto entries = read_items(from);
    if (entries) return *std::move(entries);
    problem_ = fmt::format("{}: {}", app_.get_config_ptr()->as<std::string>(), entries.error().detail());
    return {};
  }

 private:
  result<std::vector<CLI::ConfigItem>> read_items(std::istream& from) const {
    const auto text = text_of(from);
    if (!text) return text.error();
    const auto entries = parse_defaults(*text);
    if (!entries) return entries.error();
    std::map<const CLI::Option*, CLI::ConfigItem> chosen;
    std::map<const CLI::Option*, std::size_t> first_lines;
    for (const default_entry& entry : *entries) {
      const auto command = command_of(entry);
      if (!command) return command.error();
      const auto found = option_of(**command, entry);
      if (!found) return found.error();
      const CLI::Option& option = **found;
      const auto [first, is_first] = first_lines.emplace(&option, entry.line);
      if (!is_first && !is_repeatable(option)) {
        return error_in_line(entry.line, fmt::format("'{}' is already set in line {}", entry.key, first->second));
      }
      const auto values = values_of(option, entry);
      if (!values) return values.error();
      for (const std::string& value : *values) hide_secrets_of(value);
      if (*command != &app_ && !(*command)->parsed()) continue;
      if (*command == &app_ && option.check_lname("servers") && inherits_servers()) continue;
      // Skip a line that has no effect or that the command line overrides. The parser could report it as a conflict.
      if (is_switched_off(option, *values) || is_overridden(option)) continue;
      CLI::ConfigItem& item = chosen[&option];
      item.parents = entry.section;
      item.name = entry.key;
      item.inputs.insert(item.inputs.end(), values->begin(), values->end());
    }
    std::map<std::size_t, CLI::ConfigItem> by_line;
    const auto is_given = [&chosen](const CLI::Option* one) { return one->count() != 0 || chosen.contains(one); };
    for (auto& [option, item] : chosen) {
      // If an option requires other options, its default applies only if those are set too, on the command line or in the file.
      if (std::ranges::all_of(option->get_needs(), is_given)) by_line.emplace(first_lines[option], std::move(item));
    }
    std::vector<CLI::ConfigItem> in_order;
    in_order.reserve(by_line.size());
    for (auto& [line, item] : by_line) in_order.push_back(std::move(item));
    return in_order;
  }

  /// Whether this process runs under a `zkr watch` that read the same ZKR_CONFIG and put its own servers into
  /// ZKR_SERVERS.
  [[nodiscard]] bool inherits_servers() const {
    const auto& given = app_.parse_order();
    const char* const outer = std::getenv("ZKR_OUTER_CONFIG");
    return outer != nullptr && outer == defaults_file_of_environment() && std::getenv("ZKR_SERVERS") != nullptr &&
           std::find(given.begin(), given.end(), app_.get_config_ptr()) == given.end();
  }

  /// Whether a line only turns off a flag that is off anyway. Returns false for a flag that has an environment variable,
  /// because the variable may have turned the flag on.
  static bool is_switched_off(const CLI::Option& option, const std::vector<std::string>& values) {
    constexpr std::array<std::string_view, 4> off{"false", "off", "no", "0"};
    return option.get_items_expected_max() == 0 && option.get_envname().empty() &&
           std::find(off.begin(), off.end(), detail::ascii_lower(values.front())) != off.end();
  }

  /// Whether an option on the command line excludes `option`, so that the default for `option` is dropped. While the parser
  /// reads the file, only the options from the command line have a count().
  static bool is_overridden(const CLI::Option& option) {
    // Never drop the defaults for these options, and let the parser report the conflict instead. Without its default, a command
    // could make a write that the file forbids, or use a different recipe than the other processes on the same path.
    constexpr std::array binding{"claim",   "dry-run", "observe", "own-pattern",
                                 "permits", "service", "shared",  "version"};
    return std::ranges::none_of(binding, [&option](const char* name) { return option.check_lname(name); }) &&
           std::ranges::any_of(option.get_excludes(), [](const CLI::Option* other) { return other->count() != 0; });
  }

  /// Whether the value is a shell test such as `[ ! -e FILE ]`. Parsed as a list, it would lose its brackets and become
  /// another command.
  static bool is_unquoted_shell_test(const CLI::Option& option, std::string_view value) {
    return takes_shell_command(option) && value.starts_with('[');
  }

  static bool is_repeatable(const CLI::Option& option) {
    return option.get_items_expected_max() > 1 || option.get_multi_option_policy() == CLI::MultiOptionPolicy::TakeAll;
  }

  /// Reads the file from the parser's open stream, because a named pipe cannot be opened a second time.
  static result<std::string> text_of(std::istream& from) {
    std::string saved;
    std::array<char, 4096> piece{};
    while (from) {
      from.read(piece.data(), static_cast<std::streamsize>(piece.size()));
      saved.append(piece.data(), static_cast<std::size_t>(from.gcount()));
      if (saved.size() > max_settings_bytes) {
        return error(errc::invalid_argument, {}, {},
                     fmt::format("the input is larger than the limit of {} MiB", max_settings_bytes >> 20U));
      }
    }
    if (from.bad()) return error(errc::invalid_argument, {}, {}, "the file cannot be read");
    return detail::decode_saved(saved);
  }

  [[nodiscard]] result<const CLI::App*> command_of(const default_entry& entry) const {
    const CLI::App* command = &app_;
    for (const std::string& name : entry.section) {
      const CLI::App& parent = *command;
      command = find_command(parent, name);
      if (command == nullptr) {
        return error_in_line(entry.line,
                             fmt::format("'{}' is in the section [{}], but there is no such command{}", entry.key,
                                         fmt::join(entry.section, "."), suggest_command(parent, name)));
      }
    }
    return command;
  }

  [[nodiscard]] result<const CLI::Option*> option_of(const CLI::App& command, const default_entry& entry) const {
    for (const char* const prefix : {"--", "-", ""}) {
      if (prefix == std::string_view("-") && entry.key.size() != 1) continue;
      const CLI::Option* const option = command.get_option_no_throw(prefix + entry.key);
      if (option == nullptr) continue;
      // Skip a global option, which CLI11 2.6.2 also returns when it searches a subcommand.
      if (&command != &app_ && option == app_.get_option_no_throw(prefix + entry.key)) continue;
      if (!option->get_configurable())
        return error_in_line(entry.line, fmt::format("'{}' cannot be set in a file", entry.key));
      return option;
    }
    const std::string advice = suggest_key(command, entry.key);
    // The user may have passed a password file by mistake, so the message does not quote the key.
    if (&command == &app_ && !entry.value && advice.empty()) {
      return error_in_line(entry.line, "unknown key; write KEY = VALUE, where KEY is the name of a global option");
    }
    if (&command == &app_) {
      return error_in_line(
          entry.line,
          fmt::format("unknown key '{}'{}; use the name of a global option, or put an option of a command in a "
                      "section such as [lock]",
                      entry.key, advice));
    }
    if (app_.get_option_no_throw("--" + entry.key) != nullptr) {
      return error_in_line(entry.line,
                           fmt::format("'{}' is a global option; move it before the first section", entry.key));
    }
    return error_in_line(entry.line, fmt::format("unknown key '{}'{}; zkr {} has no such option", entry.key, advice,
                                                 fmt::join(entry.section, " ")));
  }

  [[nodiscard]] static result<std::vector<std::string>> values_of(const CLI::Option& option,
                                                                  const default_entry& entry) {
    const bool is_flag = option.get_items_expected_max() == 0;
    if (!entry.value && is_flag) return std::vector<std::string>{"true"};
    if (!entry.value || entry.value->empty()) {
      return error_in_line(entry.line, fmt::format("'{}' has no value; give one, or remove the line", entry.key));
    }
    if (is_unquoted_shell_test(option, *entry.value)) {
      return error_in_line(entry.line,
                           fmt::format("'{}' would be read as a list; put the shell command in quotes", entry.key));
    }
    const list_kind kind = is_flag || !is_repeatable(option) ? list_kind::single
                           : option.check_lname("auth")      ? list_kind::credentials
                           : option.check_lname("acl")       ? list_kind::acl_entries
                                                             : list_kind::words;
    auto values = split_default(*entry.value, kind);
    if (!values) return error_in_line(entry.line, values.error().detail());
    if (kind == list_kind::single && values->size() != 1) {
      return error_in_line(entry.line, fmt::format("'{}' takes one value, not a list", entry.key));
    }
    return values;
  }

  const CLI::App& app_;
  std::string& problem_;
};

}  // namespace

void add_defaults_file(CLI::App& app, std::string& problem) {
  const std::string named = defaults_file_of_environment();
  app.config_formatter(std::make_shared<defaults_reader>(app, problem));
  app.set_config("--config", named,
                 "Read defaults for the global options from FILE, as lines like `servers = zk1,zk2`\n"
                 "(default: the file that ZKR_CONFIG names)",
                 !named.empty())
      ->type_name("FILE");
}

bool may_read_defaults(const std::vector<std::string>& arguments) {
  return !defaults_file_of_environment().empty() ||
         std::any_of(arguments.begin(), arguments.end(),
                     [](const std::string& word) { return word.starts_with("--config"); });
}

}  // namespace zkr::cli

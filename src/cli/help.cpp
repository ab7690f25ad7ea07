#include "cli/help.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <utility>

#include "cli/arguments.hpp"
#include "cli/common/text_table.hpp"
#include "cli/wrapping.hpp"

namespace zkr::cli {
namespace {

constexpr std::size_t description_column = 30;

/// Returns an indented name and, in a second column, the lines of its description.
std::string unwrapped_row(const std::string& name, const std::string& description) {
  const std::string next_line = "\n" + std::string(description_column, ' ');
  std::string row = "  " + name;
  row += row.size() < description_column ? std::string(description_column - row.size(), ' ') : next_line;
  for (const char c : description) row += c == '\n' ? next_line : std::string(1, c);
  return row + "\n";
}

std::string help_row(const std::string& name, const std::string& description, std::size_t columns) {
  constexpr std::size_t narrow_column = 6;
  const std::size_t column = columns >= 2 * description_column ? description_column : narrow_column;
  std::string row = unwrapped_row(name, description);
  if (column == description_column && fits_columns(row, columns)) return row;
  if (2 + name.size() < column)
    return fill_lines(fmt::format("  {:{}}", name, column - 2), description, column, columns);
  return fill_lines("  ", name, 4, columns) + fill_lines(std::string(column, ' '), description, column, columns);
}

std::string related_options(std::string_view label, const std::set<CLI::Option*>& options) {
  std::set<std::string> names;
  for (const auto* option : options) names.insert(option->get_name());
  return names.empty() ? "" : fmt::format(" {}: {}", label, fmt::join(names, " "));
}

std::string option_row(const CLI::Option& option, std::size_t columns) {
  std::string text = display_name(option);
  if (option.get_items_expected_max() > 0) {
    if (!option.get_type_name().empty()) text += " " + option.get_type_name();
    if (option.get_expected_max() > 1) text += " ...";
    if (option.get_required()) text += " REQUIRED";
  }
  if (!option.get_envname().empty()) text += " (Env:" + option.get_envname() + ")";
  text += related_options("Needs", option.get_needs()) + related_options("Excludes", option.get_excludes());
  return help_row(text, option.get_description(), columns);
}

}  // namespace

std::vector<command_group> command_groups(const CLI::App& app) {
  if (app.get_parent() != nullptr) {
    auto below = subcommands_of(app);
    if (below.empty()) return {};
    return {{"Subcommands", std::move(below)}};
  }
  const std::vector<std::pair<std::string_view, std::vector<std::string>>> tasks{
      {"Run commands on several hosts", {"lock", "reserve", "release", "elect", "cron", "queue", "shard", "register"}},
      {"Inspect locks, elections, jobs and groups", {"overview", "who", "history"}},
      {"Manage locks, elections, jobs and groups", {"handoff", "pause", "resume", "job", "partitions", "break"}},
      {"Read znodes", {"ls", "tree", "get", "stat", "find", "grep", "watch"}},
      {"Write znodes and configurations", {"create", "set", "edit", "rm", "config"}},
      {"Copy and move subtrees", {"cp", "mv", "mirror", "export", "import"}},
      {"Control access", {"acl", "whoami"}},
      {"Monitor servers", {"status", "check", "doctor", "top", "sessions"}},
      {"Run and maintain servers", {"server", "ensemble", "reconfig", "data"}},
      {"Get help", {"man", "completion"}},
  };
  std::vector<command_group> groups;
  for (const auto& [title, names] : tasks) {
    command_group group{title, {}};
    for (const auto& name : names) {  // the tool declares only as many commands as it needs
      if (const auto* command = find_command(app, name)) group.commands.push_back(command);
    }
    if (!group.commands.empty()) groups.push_back(std::move(group));
  }
  return groups;
}

std::string display_name(const CLI::Option& option) {
  if (!option.get_positional()) return option.get_name(false, true);
  return option.get_option_text().empty() ? option.get_name(true) : option.get_option_text();
}

std::string usage_arguments(const CLI::App& command) {
  std::string text = "[OPTIONS]";
  for (const auto* option : command.get_options()) {
    if (!option->get_positional()) continue;
    const std::string name = display_name(*option) + (option->get_expected_max() > 1 ? "..." : "");
    text += option->get_required() ? " " + name : " [" + name + "]";
  }
  if (!command_groups(command).empty()) text += " SUBCOMMAND";
  switch (wrapped_command_of(command)) {
    case wrapped_command::none: break;
    case wrapped_command::optional: text += " [-- COMMAND [ARGUMENTS...]]"; break;
    case wrapped_command::required: text += " -- COMMAND [ARGUMENTS...]"; break;
  }
  return text;
}

std::string help_without_footer(const CLI::App& command) {
  const std::size_t columns = output_columns();
  std::string text = fill_lines("", command.get_description(), 0, columns);
  text += fill_lines("Usage: zkr ", command_path(command) + " " + usage_arguments(command), 4, columns);
  for (const auto& [title, commands] : command_groups(command)) {
    text += "\n" + fill_lines("", fmt::format("{}:", title), 0, columns);
    for (const auto* below : commands) text += help_row(below->get_name(), below->get_description(), columns);
  }
  const auto add_section = [&](const std::string& title, const std::function<bool(const CLI::Option*)>& belongs) {
    const auto options = command.get_options(belongs);
    if (!options.empty()) text += "\n" + fill_lines("", title + ":", 0, columns);
    for (const auto* option : options) text += option_row(*option, columns);
  };
  add_section("Positionals", [](const CLI::Option* option) { return option->get_positional(); });
  for (const auto& group : command.get_groups()) {
    add_section(group == command.get_help_ptr()->get_group() ? "Options" : group, [&group](const CLI::Option* option) {
      return option->nonpositional() && option->get_group() == group;
    });
  }
  return text;
}

std::string help_text(const CLI::App& command) {
  const std::string footer = command.get_footer();
  return help_without_footer(command) + (footer.empty() ? "" : "\n" + wrap_footer(footer + "\n", output_columns()));
}

// The layout of CLI11's own formatter depends on its version, and since 2.5 it reflows the examples in a footer.
std::shared_ptr<CLI::FormatterBase> make_help_formatter() {
  return std::make_shared<CLI::FormatterLambda>(
      [](const CLI::App* command, const std::string&, CLI::AppFormatMode) { return help_text(*command); });
}

}  // namespace zkr::cli

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>

#include "cli/arguments.hpp"
#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"
#include "cli/help.hpp"
#include "cli/manual.hpp"
#include "cli/suggestions.hpp"
#include "cli/wrapping.hpp"
#include "zkrecipes/version.hpp"

// `zkr completion` and `zkr man`.
namespace zkr::cli {
namespace {

const std::string version =
    fmt::format("{}.{}.{}", ZKRECIPES_VERSION_MAJOR, ZKRECIPES_VERSION_MINOR, ZKRECIPES_VERSION_PATCH);

int write_pages(const CLI::App& app, const std::string& folder) {
  std::vector<std::string> names{""};
  for (const auto* one : subcommands_of(app)) names.push_back(one->get_name());
  for (const auto& name : names) {
    const auto file = std::filesystem::path(folder) / (name.empty() ? "zkr.1" : "zkr-" + name + ".1");
    std::ofstream to(file);
    to << manual_page(app, name, version) << std::flush;
    if (to) continue;
    return exit_with(exit_status::failure, "man: cannot write {}", printable(file.string()));
  }
  return exit_status::ok;
}

/// Returns what the man page says, for a terminal. Like the page, it includes the subcommands of a command.
std::string page_as_text(const CLI::App& command) {
  std::string text = help_text(command, help_form::man_page);
  if (command.get_parent() != nullptr) {
    for (const auto* below : subcommands_of(command)) text += "\n\n" + help_text(*below, help_form::man_page);
  }
  const auto sections = man_sections(command.get_name());
  return sections.empty() ? text : text + "\n" + wrap_footer(sections, output_columns());
}

}  // namespace

void add_manual_commands(CLI::App& app, command_line& line) {
  auto* completion = app.add_subcommand("completion", "Print a completion script for bash, zsh or fish");
  const auto shell = std::make_shared<std::string>();
  completion->add_option("SHELL", *shell, "Shell to print the script for: bash, zsh or fish")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}).description(""))
      ->type_name("");
  completion->footer("Examples:\n  source <(zkr completion bash)    Enable completion in the current bash session");
  line.on(completion, [&app, shell] { return print_raw(completion_for(*shell, all_commands(app))); });

  struct arguments {
    std::string command;
    std::string folder;
  };
  auto* man = app.add_subcommand("man", "Print the man page of zkr or of one of its commands");
  const auto given = std::make_shared<arguments>();
  auto* command =
      man->add_option("COMMAND", given->command, "Command whose man page is printed (default: the page of zkr itself)")
          ->type_name("");
  man->add_option("--all", given->folder, "Write all man pages to the existing directory DIR")
      ->check(CLI::ExistingDirectory.description(""))
      ->excludes(command)
      ->type_name("DIR");
  man->footer(
      "On a terminal, the command prints plain text. A pipe or a file gets the roff source for man(1).\n\n"
      "Examples:\n"
      "  zkr man lock | man -l -");
  line.on(man, [&app, given] {
    if (!given->folder.empty()) return write_pages(app, given->folder);
    const CLI::App* const topic = given->command.empty() ? &app : find_command(app, given->command);
    if (topic == nullptr) {
      return exit_with(exit_status::usage, "man: {}; zkr --help lists the commands",
                       printable(unknown_command_message(app, given->command)));
    }
    return print_raw(::isatty(STDOUT_FILENO) != 0 ? page_as_text(*topic) : manual_page(app, given->command, version));
  });
}

}  // namespace zkr::cli

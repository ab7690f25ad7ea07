#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/manual.hpp"
#include "zkrecipes/version.hpp"

// `zkr completion` and `zkr man`.
namespace zkr::cli {
namespace {

const std::string version =
    fmt::format("{}.{}.{}", ZKRECIPES_VERSION_MAJOR, ZKRECIPES_VERSION_MINOR, ZKRECIPES_VERSION_PATCH);

int write_pages(const CLI::App& app, const std::string& folder) {
  std::vector<std::string> names{""};
  for (const auto* one : app.get_subcommands([](const CLI::App*) { return true; })) names.push_back(one->get_name());
  for (const auto& name : names) {
    const auto file = std::filesystem::path(folder) / (name.empty() ? "zkr.1" : "zkr-" + name + ".1");
    std::ofstream to(file);
    to << manual_page(app, name, version) << std::flush;
    if (to) continue;
    return exit_with(exit_status::failure, "man: cannot write {}", printable(file.string()));
  }
  return exit_status::ok;
}

}  // namespace

void add_manual_commands(CLI::App& app, command_line& line) {
  auto* completion = app.add_subcommand("completion", "Print a completion script for bash, zsh or fish");
  const auto shell = std::make_shared<std::string>();
  completion->add_option("SHELL", *shell, "Shell to print the script for: bash, zsh or fish")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}).description(""))
      ->type_name("");
  completion->footer("To enable completion in the current bash session: source <(zkr completion bash)");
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
  man->footer("To read a page: zkr man lock | man -l -");
  line.on(man, [&app, given] {
    if (!given->folder.empty()) return write_pages(app, given->folder);
    const auto page = manual_page(app, given->command, version);
    if (!page.empty()) return print_raw(page);
    return exit_with(exit_status::usage, "man: unknown command '{}'; zkr --help lists the commands",
                     printable(given->command));
  });
}

}  // namespace zkr::cli

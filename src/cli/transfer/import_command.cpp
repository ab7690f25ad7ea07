#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/transfer/import_file.hpp"
#include "cli/transfer/location.hpp"
#include "cli/transfer/source_checks.hpp"
#include "cli/transfer/whole_trees.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {

namespace {

constexpr const char* import_footer =
    R"(FILE is the output of `zkr export` or `zkr data export`. The whole file is validated before any znode is created.
An export that lacks lines is rejected, and ephemeral znodes are skipped. So are reservations and pauses, each with a
warning. Missing parents are created, unless the new znode or the znode above them is protected by its ACL.
Data, ACLs and sequence counters are imported. Versions, timestamps and zxids are not, so fencing tokens can decrease
on another ensemble; see "Copying, moving and exporting znodes" in the manual.

Examples:
  zkr import app.jsonl --dry-run          Show what would change
  zkr import app.jsonl                    Import, but change nothing if one of the znodes already exists
  zkr import app.jsonl --under /copy      Import /app as /copy/app
  zkr --servers old export /app | zkr --servers new import)";

struct import_arguments {
  std::string file = "-";
  std::string under = "/";
  copy_wishes how;
  bool allow_incomplete = false;
  bool allow_open = false;
};

int import_nodes(const connection_settings& settings, const import_arguments& given) {
  if (const auto good = check_path(given.under); !good)
    return exit_with(exit_status::usage, "--under: {}", printable(good.error().message()));
  auto from = import_file::open(given.file, given.under, given.allow_incomplete);
  if (!from) return exit_with(exit_status::failure, "{}", printable(from.error().detail()));
  if (const std::string edited = from->edit_warning(); !edited.empty()) warn_about_copy("import", edited);
  auto to = connect_end({{}, given.under}, settings);
  if (!to) return exit_status::failure;
  to->allows_open = given.allow_open;
  helper_login login(*to);
  progress shown;
  importer work(*to, *from, "import", given.how.existing(), login, shown);
  auto looked = work.look();
  if (looked) looked = work.examine_root();
  if (!looked) return shown.fail(looked.error());
  constexpr copy_purpose purpose{"import", "already exist", "--keep to skip them or --replace to overwrite them",
                                 "--keep"};
  const auto ended = make_nodes(work, given.how, purpose, shown);
  if (ended.value_or(exit_status::ok) == exit_status::ok)
    warn_about_holds("import", find_holds(from->holds(), nullptr));
  if (ended) return *ended;
  return print_after_change(work.done() + ephemerals_left_out(*from) + "\n", work.done());
}

}  // namespace

void add_import_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("import", "Create znodes from the output of `zkr export`");
  const auto given = std::make_shared<import_arguments>();
  command->add_option("FILE", given->file, "File to import (default: -, which is standard input)")->type_name("");
  command->add_option("--under", given->under, "Create the imported znodes under PATH (default: /)")->type_name("PATH");
  add_copy_wishes(*command, given->how);
  command->add_flag("--allow-incomplete", given->allow_incomplete,
                    "Import an export even if some of its lines are missing");
  add_allow_open(*command, given->allow_open);
  command->footer(import_footer);
  line.on(command, [&line, given] { return import_nodes(line.with, *given); });
}

}  // namespace zkr::cli

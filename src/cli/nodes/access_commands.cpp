#include <memory>

#include "cli/common/acl_text.hpp"
#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/nodes/tree_acl.hpp"

// The commands for ACLs and for this client's identities.
namespace zkr::cli {
namespace {

constexpr const char* acl_footer =
    R"(An ACL entry has the form SCHEME:ID:PERMISSIONS. PERMISSIONS is any combination of these letters:
c (create children), d (delete children), r (read), w (write) and a (admin, which allows setting the ACL).

Examples:
  zkr acl get /app
  ZKR_AUTH=digest:ann:secret zkr acl set /app auth::cdrwa     Give all permissions to ann and none to others
  zkr acl set /app world:anyone:r digest:ann:HASH:cdrwa     Let everyone read, and give all permissions to ann
  ZKR_AUTH=digest:ann:secret zkr acl set -r /app auth::cdrwa  Protect /app and all of its descendants)";

constexpr const char* acl_set_footer =
    R"(With --recursive, the command sets the ACL of every znode that is in the subtree when it starts, even if the new ACL
locks this client out. If it may not change or list a znode, it names the znode, continues with the others, and exits
with status 1. The change is not atomic, and znodes that are created in the meantime keep their own ACLs.
For the path /, the command skips /zookeeper.)";

int print_acl(const connection_settings& settings, const std::string& path) {
  auto with = connect_or_complain(settings);
  if (!with) return exit_status::failure;
  const auto list = with->get_acl(path);
  if (!list) return complain(list.error());
  std::string lines;
  for (const acl_entry& one : list->acl) lines += printable(acl_text(one)) + "\n";
  return print_raw(lines);
}

struct acl_arguments {
  std::string path;
  std::vector<std::string> entries;
  std::int32_t version = any_version;
  bool recursive = false;
  bool allow_root = false;
};

int change_acl(const connection_settings& settings, const acl_arguments& given) {
  acl_list list;
  for (const std::string& text : given.entries) {
    if (const auto problem = acl_argument_error(text); !problem.empty())
      return exit_with(exit_status::usage, "acl: {}", problem);
    list.push_back(parse_acl(text).value_or(acl_entry()));
  }
  if (given.recursive && given.path == "/" && !given.allow_root) {
    return exit_with(exit_status::usage,
                     "acl: PATH is the root, as it would be if a shell variable were not set; use --allow-root if you "
                     "mean to replace the ACL of every znode");
  }
  if (given.recursive) return set_tree_acl(settings, given.path, list);
  auto with = connect_or_complain(settings);
  if (!with) return exit_status::failure;
  const auto changed = with->set_acl(given.path, std::move(list), given.version);
  return changed ? exit_status::ok : complain(changed.error());
}

int print_identities(const connection_settings& settings) {
  auto with = connect_or_complain(settings);
  if (!with) return exit_status::failure;
  const auto all = with->who_am_i();
  if (!all) return complain(all.error());
  std::string lines;
  for (const identity& one : *all) lines += printable(one.scheme + ":" + one.name) + "\n";
  return print_raw(lines);
}

}  // namespace

void add_access_commands(CLI::App& app, command_line& line) {
  auto* acl = app.add_subcommand("acl", "Get or set the ACL (access control list) of a znode");
  acl->require_subcommand(1);
  acl->footer(acl_footer);
  const auto given = std::make_shared<acl_arguments>();
  auto* get = acl->add_subcommand("get", "Print the ACL of a znode, one entry per line");
  add_path(*get, given->path);
  line.on(get, [&line, given] { return print_acl(line.with, given->path); });
  auto* set = acl->add_subcommand("set", "Replace the ACL of a znode");
  add_path(*set, given->path);
  set->add_option("ENTRY", given->entries, "Entries of the new ACL, each as SCHEME:ID:PERMISSIONS")
      ->required()
      ->type_name("");
  auto* recursive = set->add_flag("-r,-R,--recursive", given->recursive, "Also set the ACL of all descendants");
  set->add_flag("--allow-root", given->allow_root,
                "With --recursive, allow the root of an ensemble or of a chroot as PATH")
      ->needs(recursive);
  add_integer(*set, "--version", given->version, 0, INT32_MAX,
              "Set the ACL only if its version is N (aversion in `zkr stat`)")
      ->excludes(recursive);
  set->footer(acl_set_footer);
  line.on(set, [&line, given] { return change_acl(line.with, *given); });

  auto* whoami = app.add_subcommand("whoami", "Print the identities that the server has authenticated for this client");
  whoami->footer("Examples:\n  zkr --login ann whoami");
  line.on(whoami, [&line] { return print_identities(line.with); });
}

}  // namespace zkr::cli

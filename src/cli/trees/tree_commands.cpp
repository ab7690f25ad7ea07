#include "cli/trees/tree_commands.hpp"

#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"

namespace zkr::cli {
namespace {

constexpr const char* find_footer =
    R"(A znode is printed if it meets all the given conditions. Parents are printed before their children.
--older and --newer compare the modification time (mtime) of a znode with the clock of the servers. To read that
clock, the command creates and deletes a znode in one transaction. If that fails, it warns and uses the local clock.

Examples:
  zkr find /app --name '*.json' --larger 100k
  zkr find / --owner 0x1000ba2c5c40000                List the ephemeral znodes of a session
  zkr find / --world-writable                         List the znodes that any client may change
  zkr find /logs --name '*.log' --older 7d -0 | xargs -0 -r zkr rm   Delete old logs)";

constexpr const char* grep_footer =
    R"(PATTERN is an extended regular expression, as for `grep -E`. Each matching line is printed as PATH:LINE.
For a znode with binary data, the command prints only "PATH: binary data matches".
The exit status is 0 if a line matched. It is 1 if no line matched, or if a znode could not be read; standard error
names such znodes.

Examples:
  zkr grep 'host(name)?=db1' /app
  zkr grep -lF 10.0.0.7 /)";

constexpr const char* watch_footer =
    R"(The first line reports the initial state, `exists` or `missing`. Each further line reports a change: `created`,
`changed` or `removed`. Several changes in quick succession may be reported as one.

With --exec, a shell runs COMMAND at the start if the znode exists, and after each change. COMMAND gets the data
of the znode on standard input (empty after `removed`), and ZKR_PATH, ZKR_EVENT and ZKR_VERSION in its environment.
ZKR_SERVERS is also set, so that a zkr inside COMMAND connects to the same servers. It is not set if only an option
of the command line turns TLS on, because COMMAND would then connect without TLS.
Only one COMMAND runs at a time. If changes arrive while it is running, it runs once more, for the latest change.
A failed COMMAND runs again only at the next change, unless you give --retry.
Processes that COMMAND leaves running are terminated 3 s after it has exited.

Examples:
  zkr watch /app/config
  zkr watch /app/config --exec 'test $ZKR_EVENT = removed || { cat > app.conf && pkill -HUP app; }'
  zkr watch /app --tree --retry --exec 'zkr export /app -o app.jsonl')";

constexpr const char* edit_footer =
    R"(The editor is $VISUAL, or else $EDITOR, or else vi. The znode is not written if the text is unchanged, if the
editor fails, or if another client has modified the znode in the meantime. If your changes are not written, they
are kept in a file, whose name is printed on standard error.
If the original data does not end with a newline, the final newline that editors add is removed.

Examples:
  EDITOR='code --wait' zkr edit /app/config)";

/// Parses a number of bytes, such as "512", "100k" or "1m".
std::optional<std::uint64_t> parse_size(std::string_view text) {
  const auto unit = text.find_last_of("kKmM");
  if (unit == std::string_view::npos || unit + 1 != text.size()) return parse_number<std::uint64_t>(text);
  const auto number = parse_number<std::uint64_t>(text.substr(0, unit));
  if (!number || *number > 1'000'000'000) return std::nullopt;
  return *number << (text.back() == 'k' || text.back() == 'K' ? 10U : 20U);
}

void add_find(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("find", "Find znodes in a subtree by name, owner, size, age or ACL");
  const auto given = std::make_shared<find_request>();
  add_path(*command, given->path)->description("Root of the subtree to search");
  command->add_option("--name", given->name, "Match znodes whose name matches a shell pattern, such as '*.json'")
      ->type_name("GLOB");
  command->add_flag("--ephemeral", given->ephemeral, "Match ephemeral znodes");
  add_parsed(*command, "--owner", given->owner, parse_session, "a session ID such as 0x1000ba2c5c40000",
             "Match ephemeral znodes that belong to the session with this ID")
      ->type_name("SESSION");
  command->add_flag("--empty", given->empty, "Match znodes that have no data and no children");
  command->add_flag("--world-writable", given->world_writable,
                    "Match znodes whose ACL gives everyone any of the permissions c, d, w and a");
  add_parsed(*command, "--larger", given->larger, parse_size, "a size such as 1000, 100k or 1m",
             "Match znodes with more than SIZE bytes of data (suffixes: k for KiB, m for MiB)")
      ->type_name("SIZE");
  add_duration(*command, "--older", &given->older, "Match znodes whose data was last modified more than DURATION ago");
  add_duration(*command, "--newer", &given->newer, "Match znodes whose data was last modified less than DURATION ago");
  auto* json_text = command->add_flag("--json", given->json_text, "Print JSON, including the metadata of each znode");
  command
      ->add_flag("-0,--null", given->ends_with_nul, "End each path with a null byte instead of a newline, for xargs -0")
      ->excludes(json_text);
  command->footer(find_footer);
  line.on(command, [&line, given] { return find_nodes(line.with, *given); });
}

void add_grep(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("grep", "Search the data of a znode and its descendants");
  const auto given = std::make_shared<grep_request>();
  allow_empty(
      command->add_option("PATTERN", given->pattern, "Regular expression to search for")->required()->type_name(""));
  add_path(*command, given->path)->description("Root of the subtree to search");
  command->add_flag("-F,--fixed-strings", given->is_fixed,
                    "Treat PATTERN as a literal string, not as a regular expression");
  command->add_flag("-i,--ignore-case", given->ignores_case, "Ignore case");
  command->add_flag("-l,--files-with-matches", given->names_only, "Print only the paths of matching znodes");
  command->footer(grep_footer);
  line.on(command, [&line, given] { return grep_nodes(line.with, *given); });
}

void add_watch(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("watch", "Watch a znode and print its changes, until interrupted");
  const auto given = std::make_shared<watch_request>();
  add_path(*command, given->path);
  command->add_flag("--tree", given->tree, "Also watch all descendants");
  command
      ->add_option("--exec", given->command,
                   "Run the shell command COMMAND for the initial state and after each change")
      ->type_name("COMMAND");
  command->add_flag("--retry", given->retries, "Run a failed COMMAND again until it succeeds, with pauses of 1s to 10s")
      ->needs("--exec");
  command->add_flag("--json", given->json_text, "Print one JSON object per line");
  command->footer(watch_footer);
  line.on(command, [&line, given] { return watch_nodes(line.with, *given, line.signals); });
}

void add_edit(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("edit", "Edit the data of a znode in a text editor and print its new version");
  const auto path = std::make_shared<std::string>();
  add_path(*command, *path);
  command->footer(edit_footer);
  line.on(command, [&line, path] { return edit_node(line.with, *path, line.signals); });
}

}  // namespace

void add_tree_commands(CLI::App& app, command_line& line) {
  add_find(app, line);
  add_grep(app, line);
  add_watch(app, line);
  add_edit(app, line);
}

}  // namespace zkr::cli

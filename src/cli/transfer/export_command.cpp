#include <unistd.h>

#include <memory>
#include <numeric>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/transfer/export_file.hpp"
#include "cli/transfer/live_tree.hpp"
#include "cli/transfer/location.hpp"
#include "cli/transfer/source_checks.hpp"
#include "cli/transfer/whole_trees.hpp"

namespace zkr::cli {
namespace {

constexpr const char* export_footer =
    R"(The output has one JSON object per line for each znode, with parents before their children. `zkr import` reads
this format. Ephemeral znodes are included and marked as ephemeral. The first line has the field export_start and
the last line has export_end, so that `zkr import` can detect a truncated file.
Container and TTL znodes are exported as persistent znodes, because a server does not report these types to
clients. To preserve them, run `zkr data export` on the data directory of a server.
If a znode changes after the command has listed it and before it has read it, the command prints a warning. It fails
if that change is in a work queue, a configuration store or a partition group. `zkr data export` always gives a
snapshot of one moment.

Examples:
  zkr export > all.jsonl
  zkr export /app -o app.jsonl            Replace app.jsonl atomically, and keep its mode
  zkr export /app | grep '"path":"/app/hosts/')";

int export_nodes(const connection_settings& settings, const std::string& path, const std::string& output) {
  // Open the output before connecting. Otherwise a name such as /dev/fd/3 could refer to the client's socket.
  export_file to(output);
  int status = to.open();
  if (status != exit_status::ok) return status;
  const auto from = connect_end({{}, path}, settings);
  if (!from) return exit_status::failure;
  progress shown;
  auto nodes = list_whole_tree(*from, shown);
  if (!nodes) return shown.fail(nodes.error());
  auto tree = live_tree::open(from->session, *std::move(nodes), path, path, live_tree::kinds::all, shown);
  if (!tree) return shown.fail(tree.error());
  std::vector<std::size_t> all(tree->entries().size());
  std::iota(all.begin(), all.end(), std::size_t{0});
  shown.begin("exported", all.size());
  // Progress output would be mixed with the exported lines.
  if ((output.empty() || output == "-") && ::isatty(STDOUT_FILENO) != 0) shown.end();
  tree->expect(std::move(all));
  for (std::size_t i = 0; status == exit_status::ok && i < tree->entries().size(); ++i) {
    auto node = tree->read(i);
    if (!node && node.error().code() != errc::no_node) return shown.fail(node.error());
    if (node) status = to.add(*std::move(node));
    shown.add();
  }
  if (status != exit_status::ok) return status;
  shown.end();
  if (const auto checked = check_copied_source(*from, *tree, "export"); !checked) return print_error(checked.error());
  return to.finish();
}

}  // namespace

void add_export_command(CLI::App& app, command_line& line) {
  struct arguments {
    std::string path = "/";
    std::string output;
  };
  auto* command = app.add_subcommand("export", "Export a znode and its descendants as JSON lines for `zkr import`");
  const auto given = std::make_shared<arguments>();
  add_path(*command, given->path)->required(false)->description("Root of the subtree to export (default: /)");
  command->add_option("-o,--output", given->output, "Write to FILE (default or -: standard output)")->type_name("FILE");
  command->footer(export_footer);
  line.on(command, [&line, given] { return export_nodes(line.with, given->path, given->output); });
}

}  // namespace zkr::cli

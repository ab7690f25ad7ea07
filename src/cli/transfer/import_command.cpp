#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/files/input_file.hpp"
#include "cli/files/line_reader.hpp"
#include "cli/transfer/location.hpp"
#include "cli/transfer/node_source.hpp"
#include "cli/transfer/source_checks.hpp"
#include "cli/transfer/whole_trees.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::cli {

namespace {

/// The znodes in a file that `zkr export` has written.
class import_file final : public node_source {
 public:
  /// Reads and checks the whole file.
  /// @param name   the file, or "-" for standard input.
  /// @param under  the znode below which the paths go.
  /// @param allow_incomplete  accept an export from which lines are missing.
  /// @par Errors   The detail of an error is a whole message that names the file and the line.
  static result<import_file> open(const std::string& name, const std::string& under, bool allow_incomplete);

  /// Returns a warning if lines were added to an export or removed from it, and otherwise "".
  [[nodiscard]] std::string edit_warning() const;
  /// Returns the file's lock reservations and election pauses, which are not imported. Their stats are empty, because
  /// an export contains no stats.
  [[nodiscard]] const std::vector<tree_node>& holds() const noexcept { return holds_; }

  void expect(std::vector<std::size_t> /*which*/) override {}
  /// @par Errors  io_error: the file has changed.
  [[nodiscard]] result<exported_node> read(std::size_t which) override;
  [[nodiscard]] result<acl_list> acl(std::size_t which) override;

 private:
  explicit import_file(line_reader lines) : lines_(std::move(lines)) {}

  void add(const exported_node& node, line_reader::position at, const std::string& under);
  void infer_counters();

  line_reader lines_;
  std::vector<tree_node> holds_;
  std::vector<std::size_t> hashes_;  ///< The hash of each line, to detect that the file changes.
  std::size_t started_exports_ = 0;
  std::size_t ended_exports_ = 0;
  std::uint64_t announced_ = 0;  ///< The sum of the totals that each export states in its last line.
  bool has_counters_ = false;
  /// For each parent of znodes with sequential names, the highest sequence number plus 1.
  std::unordered_map<std::string, std::int64_t> named_counters_;
};

/// Returns the sequence number at the end of a path. Ten digits that do not start with 0 are more likely a timestamp.
std::optional<std::uint32_t> sequence_suffix(std::string_view path) {
  constexpr std::size_t digits = 10;
  if (path.size() <= digits || path[path.size() - digits] != '0') return std::nullopt;
  return parse_number<std::uint32_t>(path.substr(path.size() - digits));
}

result<import_file> import_file::open(const std::string& name, const std::string& under, bool allow_incomplete) {
  const auto wrong = [&name](std::string_view what) {
    return error(errc::invalid_argument, {}, {}, fmt::format("{}: {}", input_name(name), what));
  };
  auto lines = line_reader::open(name);
  if (!lines) return std::move(lines).error();
  import_file from(*std::move(lines));
  for (;;) {
    const auto at = from.lines_.tell();
    const auto next = from.lines_.next();
    if (!next.has_value()) return next.error();
    if (!*next) break;
    const std::string_view line = **next;
    from.hashes_.push_back(std::hash<std::string_view>()(line));
    if (line.find_first_not_of(" \t") == std::string_view::npos) continue;
    const auto node = parse_line(line);
    if (!node) return from.lines_.error_at(at.line, node.error().detail());
    from.add(*node, at, under);
  }
  if (from.entries_.empty() && from.ephemerals_ == 0) return wrong("the input contains no znodes");
  if (from.started_exports_ > from.ended_exports_ && !allow_incomplete) {
    return wrong(
        "the export is incomplete, because its last line (with the field export_end) is missing; export again, or use "
        "--allow-incomplete to import the znodes that it has");
  }
  if (from.announced_ > from.entries_.size() + from.ephemerals_ && !allow_incomplete)
    return wrong(from.edit_warning() + "; export again, or use --allow-incomplete to import the znodes that it has");
  auto& entries = from.entries_;
  std::sort(entries.begin(), entries.end(),
            [](const entry& a, const entry& b) { return comes_before(a.path, b.path); });
  if (const std::size_t second = from.link_parents(); second != no_parent) {
    const auto [one, other] = std::minmax(entries[second - 1].line, entries[second].line);
    return wrong(fmt::format("{} appears twice, in lines {} and {}", entries[second].path, one, other));
  }
  from.infer_counters();
  return from;
}

void import_file::add(const exported_node& node, line_reader::position at, const std::string& under) {
  started_exports_ += node.starts_export ? 1 : 0;
  ended_exports_ += node.export_total > 0 ? 1 : 0;
  announced_ += node.export_total;
  has_counters_ = has_counters_ || node.starts_export || node.next_sequence > 0;
  std::string path = under == "/" ? node.path : node.path == "/" ? under : under + node.path;
  if (const auto number = has_counters_ ? std::nullopt : sequence_suffix(node.path)) {
    std::int64_t& counter = named_counters_[std::string(parent_path(path))];
    counter = std::max(counter, std::int64_t{*number} + 1);
  }
  const bool is_hold = detail::counts_as_ephemeral(node.path, {});
  if (is_hold) holds_.push_back({.path = path, .data = {}, .stat = {}});
  if (is_hold || node.kind == create_mode::ephemeral) {
    ++ephemerals_;
    return;
  }
  entries_.push_back({.path = std::move(path),
                      .offset = at.offset,
                      .line = at.line,
                      .next_sequence = node.next_sequence,
                      .public_perms = public_permissions(node.acl),
                      .has_data = node.data && !node.data->empty(),
                      .has_acl = node.has_acl});
}

// Infers the sequence counters from the names of the children, because earlier releases did not export the counters.
void import_file::infer_counters() {
  const auto counters = std::exchange(named_counters_, {});
  if (has_counters_ || counters.empty()) return;
  has_inferred_counters_ = true;
  for (entry& one : entries_) {
    if (const auto found = counters.find(one.path); found != counters.end()) one.next_sequence = found->second;
  }
}

std::string import_file::edit_warning() const {
  const std::size_t found = entries_.size() + ephemerals_;
  if (ended_exports_ == 0 || announced_ == found) return {};
  return fmt::format("the export had {} znodes when it was written, but the input has {}", announced_, found);
}

result<exported_node> import_file::read(std::size_t index) {
  const entry& which = entries_[index];
  if (lines_.tell().offset != which.offset) lines_.seek({which.offset, which.line});
  const auto line = lines_.next();
  if (!line.has_value() && line.error().code() == errc::io_error) return line.error();
  if (!line.has_value() || !*line || std::hash<std::string_view>()(**line) != hashes_[which.line - 1]) {
    return error(errc::io_error, "import", which.path,
                 fmt::format("line {} of the file was modified during the import", which.line));
  }
  auto node = parse_line(**line);
  if (node) node->path = which.path;
  return node;
}

result<acl_list> import_file::acl(std::size_t which) {
  auto node = read(which);
  if (!node) return std::move(node).error();
  return std::move(node->acl);
}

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
  copy_settings how;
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

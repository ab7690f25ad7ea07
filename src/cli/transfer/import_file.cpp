#include "cli/transfer/import_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string_view>

#include "cli/common/text.hpp"
#include "cli/files/input_file.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Returns the sequence number at the end of a path. Ten digits that do not start with 0 are more likely a timestamp.
std::optional<std::uint32_t> sequence_suffix(std::string_view path) {
  constexpr std::size_t digits = 10;
  if (path.size() <= digits || path[path.size() - digits] != '0') return std::nullopt;
  return parse_number<std::uint32_t>(path.substr(path.size() - digits));
}

}  // namespace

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

// Earlier releases did not export the counters.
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

}  // namespace zkr::cli

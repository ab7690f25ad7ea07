#include "cli/status/recognition.hpp"

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/status/znode_reads.hpp"
#include "recipes/common/queue/reservation_name.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "recipes/semaphore/layout.hpp"
#include "recipes/work_queue/layout.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"

namespace zkr::cli {

using recipes::partitions::group_paths;

bool has_marker(std::string_view path, std::string_view marker) {
  return recipes::parse_sequence(node_name(path), marker).has_value();
}

bool is_reader(std::string_view path) {
  return has_marker(path, recipes::reader_marker) || has_marker(path, recipes::kazoos_reader_marker);
}

bool is_kazoos(std::string_view path) {
  return has_marker(path, recipes::kazoos_lock_marker) || has_marker(path, recipes::kazoos_reader_marker);
}

std::optional<std::int32_t> contender_number(std::string_view name) {
  for (const auto marker : recipes::all_markers) {
    const auto number = recipes::parse_sequence(name, marker);
    if (!number) continue;
    const auto before = name.substr(0, name.rfind(marker));
    const bool is_hex = before.find_first_not_of("0123456789abcdef") == std::string_view::npos;
    if (before.starts_with("_c_") || (is_hex && (before.empty() || before.size() == 32))) return number;
  }
  return std::nullopt;
}

certainty recognise_contender(std::string_view path) {
  const auto has = [path](std::string_view marker) { return has_marker(path, marker); };
  if (std::none_of(recipes::all_markers.begin(), recipes::all_markers.end(), has)) return certainty::no;
  const bool is_misplaced =
      has(recipes::lease_marker) && node_name(parent_path(path)) != recipes::semaphore_layout::leases;
  return contender_number(node_name(path)) && !is_misplaced ? certainty::certain : certainty::possible;
}

std::string_view own_pattern_of(std::string_view path) {
  const auto of_mutex = detail::own_pattern_in(node_name(path), recipes::mutex_marker);
  return of_mutex.empty() ? detail::own_pattern_in(node_name(path), recipes::latch_marker) : of_mutex;
}

std::vector<std::string> with_own_patterns(std::vector<std::string> markers, const std::vector<std::string>& names) {
  for (const auto& name : names) {
    const auto pattern = own_pattern_of(name);
    if (!pattern.empty() && std::find(markers.begin(), markers.end(), pattern) == markers.end())
      markers.emplace_back(pattern);
  }
  return markers;
}

std::optional<std::string> stranger_pattern(std::string_view path) {
  auto name = node_name(path);
  if (name.size() < detail::sequence_width || is_reader(path) || is_handoff_request(name) ||
      recipes::tree_guard::is_guard_name(name) ||
      !recipes::parse_sequence(name.substr(name.size() - detail::sequence_width), ""))
    return std::nullopt;
  name.remove_suffix(detail::sequence_width);
  // Digits belong to a UUID, a session or a host, which differs among the contenders.
  if (const auto digit = name.find_last_of("0123456789"); digit != std::string_view::npos)
    name.remove_prefix(std::min(name.find_first_not_of("abcdef", digit + 1), name.size()));
  if (name.size() > 1 && name.front() == '-') name.remove_prefix(1);  // The pattern would look like an option.
  return std::string(name);
}

std::string stranger_advice(const std::string& pattern) {
  if (pattern.empty()) return "no --extra-pattern can match that name, so keep its protocol and use zkr::lease_node";
  return "--extra-pattern " + shell_word(pattern) +
         " waits for it, and the manual's page on sharing locks says whether its owner would wait too";
}

bool is_step(std::string_view contender) { return recipes::is_reservation(parent_path(contender)); }

std::string lock_of(std::string_view contender) {
  constexpr std::string_view kazoos_suffix = "-__lock__";
  auto path = parent_path(contender);
  if (recipes::parse_sequence(node_name(contender), recipes::lease_marker) || is_step(contender)) {
    path = parent_path(path);
  } else if (path.ends_with(kazoos_suffix) && node_name(path) != kazoos_suffix) {
    path.remove_suffix(kazoos_suffix.size());
  }
  return std::string(path);
}

std::vector<std::string> enclosing_holders() {
  std::vector<std::string> all;
  for (const char* variable : {"ZKR_NODE", "ZKR_OUTER_NODES"}) {
    const char* const value = std::getenv(variable);
    std::istringstream lines(value != nullptr ? value : "");
    for (std::string line; std::getline(lines, line);) all.push_back(line);
  }
  return all;
}

bool is_handoff_request(std::string_view name) {
  return name.ends_with("_handoff") || name.find("_handoff-") != std::string_view::npos;
}

/// A claim writes the epoch in the transaction that creates the leader's znode. zkrecipes also creates a guard below the epoch.
certainty recognise_claim(const std::string& path, const stat_t* leader, const std::string& epoch_path,
                          const node& epoch) {
  if (leader != nullptr && leader->czxid == epoch.stat.mzxid) return certainty::certain;
  if (epoch_path != recipes::default_epoch_path(path)) return certainty::no;
  const auto guards = next_sequence_number(epoch.stat);
  const bool counts_claims = epoch.data == std::to_string(guards) || epoch.data == std::to_string(epoch.stat.version);
  return guards > 0 && counts_claims ? certainty::certain : certainty::possible;
}

bool is_work_queue(client& with, const std::string& path, const std::vector<std::string>& names) {
  const auto has_child = [&names](const std::string& directory) {
    return std::find(names.begin(), names.end(), node_name(directory)) != names.end();
  };
  const recipes::tasks::layout at(path);
  if (!has_child(at.tasks) && !has_child(at.taken)) return false;
  auto present = at.directories();
  std::erase_if(present, [&](const std::string& one) { return !has_child(one); });
  if (present.size() + 1 >= at.directories().size()) return true;
  // Other applications use these names too, so the data decides.
  const auto ends = read_small_nodes(with, {at.tasks, at.taken});
  return ends && std::any_of(ends->begin(), ends->end(), [&at](const read_node& one) {
           return one.path == at.tasks ? recipes::tasks::tail::parse(one.node.data).has_value()
                                       : recipes::tasks::head::parse(one.node.data).has_value();
         });
}

bool is_partition_group(client& with, const std::string& path, const call_options& wait) {
  const auto config = with.get(join_path(path, group_paths::config), {}, wait);
  return config && config->data.starts_with(recipes::partitions::config_prefix);
}

}  // namespace zkr::cli

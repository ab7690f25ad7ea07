#include "cli/status/partition_status.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::cli {
namespace {

using recipes::partitions::group_paths;

void examine_group_members(const std::string& path, const partition_map& map, recipe_findings& found) {
  if (map.paused) {
    found.push_back({recipe_level::warning, "paused", path,
                     "rebalancing is paused, so new members get no partitions from others",
                     "when the maintenance is over, run zkr partitions with --resume"});
  }
  for (const auto& one : map.members) {
    if (!one.draining) continue;
    found.push_back({recipe_level::warning, "member_drained", path,
                     fmt::format("the member {} is drained or is leaving", one.id),
                     "if it should own partitions again, run zkr partitions with --undrain"});
  }
}

/// Reports the partitions whose move to a new owner has made no progress since the map `before`.
void examine_group_moves(const std::string& path, const partition_map& before, const group_status& group,
                         recipe_findings& found) {
  const auto& now = group.map;
  std::map<std::string, std::vector<int>> kept;  // The partitions that their owner has not released, by owner.
  // The partitions without an owner, by the ID of the member that should take them ("" if there is none).
  std::map<std::string, std::vector<int>> awaited;
  for (std::size_t i = 0; i < std::min(before.partitions.size(), now.partitions.size()); ++i) {
    const auto& one = now.partitions[i];
    if (one.owner != before.partitions[i].owner || one.target != before.partitions[i].target) continue;
    if (one.owner.empty()) {
      if (std::binary_search(group.crash_looping.begin(), group.crash_looping.end(), static_cast<int>(i))) continue;
      awaited[one.target].push_back(static_cast<int>(i));
    } else if (one.owner != one.target) {
      kept[one.owner].push_back(static_cast<int>(i));
    }
  }
  for (const auto& [owner, numbers] : kept) {
    found.push_back({recipe_level::warning, "move_stalled", path,
                     fmt::format("{} has not yet released the moving partitions {}", owner, number_ranges(numbers)),
                     "wait for its drain timeout; if it is stuck, stop its process, and do not delete its znodes"});
  }
  for (const auto& one : now.members) {
    const auto* const earlier = before.find(one.id);
    if (one.planned || earlier == nullptr || earlier->planned) continue;
    found.push_back({recipe_level::problem, "planner_stalled", path,
                     fmt::format("the planner has not considered the member {}", one.id),
                     "check that the leader of the election " + join_path(path, group_paths::planner) +
                         " is running, and that the member's ACL lets it read the member's znode"});
  }
  const bool all_planned =
      std::all_of(now.members.begin(), now.members.end(), [](const auto& one) { return one.planned; });
  if (all_planned && !before.planned && !now.planned) {
    found.push_back({recipe_level::problem, "planner_stalled", path,
                     "the planner has not acted on a change of the group",
                     "check that the leader of the election " + join_path(path, group_paths::planner) + " is running"});
  }
  if (group.present_members() == 0) {
    return found.push_back(
        {recipe_level::problem, "partitions_unowned", path,
         "the partition group has no members, so no partition has an owner",
         "start a member; delete the group only if it is retired, because that deletes its checkpoints"});
  }
  for (const auto& [target, numbers] : awaited) {
    const auto what = fmt::format("the partitions {} have no owner", number_ranges(numbers));
    const auto* member = now.find(target);
    if (target.empty()) {
      found.push_back(
          {recipe_level::problem, "partitions_unowned", path, what + ", and are not assigned to a member",
           "start or undrain a member; if there is an active one, check the process that leads the election " +
               join_path(path, group_paths::planner)});
    } else if (member == nullptr || !member->present) {
      found.push_back({recipe_level::warning, "partitions_reserved", path,
                       fmt::format("{}, and are reserved for the absent member {}", what, target),
                       "start that member again, or wait until its grace period ends"});
    } else {
      found.push_back({recipe_level::problem, "partitions_unowned", path,
                       fmt::format("{}, although they are assigned to {}", what, target),
                       "check that member's process, its log and its permissions"});
    }
  }
}

/// Lists a group's directory `owners` or `members` as paths. The tree_guard znodes in `owners` are left out.
result<std::vector<std::string>> list_group_directory(client& with, const std::string& directory) {
  auto children = with.children(directory);
  if (!children) return std::move(children).error();
  if (node_name(directory) == group_paths::owners) std::erase_if(children->names, recipes::tree_guard::is_guard_name);
  return paths_below(directory, children->names);
}

/// Whether to continue after this error. A missing or unreadable znode must not hide the rest of the group.
bool is_tolerable(const error& why) { return why.code() == errc::no_node || why.code() == errc::no_auth; }

}  // namespace

std::size_t group_status::present_members() const {
  return static_cast<std::size_t>(
      std::count_if(map.members.begin(), map.members.end(), [](const auto& one) { return one.present; }));
}

std::size_t group_status::unowned() const {
  return static_cast<std::size_t>(
      std::count_if(map.partitions.begin(), map.partitions.end(), [](const auto& one) { return one.owner.empty(); }));
}

std::size_t group_status::moving() const {
  return static_cast<std::size_t>(std::count_if(map.partitions.begin(), map.partitions.end(), [](const auto& one) {
    return !one.owner.empty() && one.owner != one.target;
  }));
}

std::string number_ranges(const std::vector<int>& numbers, std::size_t most_ranges) {
  std::vector<std::string> ranges;
  for (std::size_t first = 0, last = 0; first < numbers.size(); first = ++last) {
    if (ranges.size() == most_ranges) {
      ranges.emplace_back("...");
      break;
    }
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1) ++last;
    ranges.push_back(first == last ? fmt::to_string(numbers[first])
                                   : fmt::format("{}-{}", numbers[first], numbers[last]));
  }
  return fmt::to_string(fmt::join(ranges, ","));
}

std::int64_t crash_loop_restarts(const node& epoch, std::int64_t now_ms) {
  constexpr std::int64_t longest_run_ms = 600'000;  // a longer run ends a crash loop
  constexpr std::int64_t least_recovery_ms = 30'000;
  auto history = recipes::partitions::parse_claim_history(epoch.data);
  auto& times = history.times_ms;
  if (times.size() < recipes::partitions::claim_history::most_times) return 0;
  times.push_back(epoch.stat.mtime);
  std::int64_t longest = 0;
  for (std::size_t i = 1; i < times.size(); ++i) longest = std::max(longest, times[i] - times[i - 1]);
  if (longest >= longest_run_ms) return 0;
  const bool has_recovered = now_ms - epoch.stat.mtime >= std::clamp(2 * longest, least_recovery_ms, longest_run_ms);
  return has_recovered ? 0 : history.claims;
}

result<group_status> read_group_status(client& with, const std::string& path, partition_map map) {
  const group_paths at{path};
  group_status group{.map = std::move(map)};
  std::vector<std::string> paths;
  paths.reserve(group.map.partitions.size());
  for (int number = 0; number < std::ssize(group.map.partitions); ++number)
    paths.push_back(at.of(group_paths::epochs, number));
  const auto epochs = read_small_nodes(with, paths);
  if (!epochs) return epochs.error();
  const auto now_ms = wall_clock_ms();
  for (const auto& epoch : *epochs) {
    const auto restarts = crash_loop_restarts(epoch.node, now_ms);
    if (restarts > 0) group.crash_looping.push_back(std::stoi(std::string(node_name(epoch.path))));
    group.restarts = std::max(group.restarts, restarts);
  }

  if (group.map.paused) {
    const auto config = with.exists(at / group_paths::config);
    if (!config) return config.error();
    group.paused_ms = config->mtime;
  }

  const auto owners = list_group_directory(with, at / group_paths::owners);
  if (!owners && !is_tolerable(owners.error())) return owners.error();
  const auto claims = owners ? read_small_nodes(with, *owners) : std::vector<read_node>();
  if (!claims) return claims.error();
  for (const auto& claim : *claims) {
    if (claim.node.stat.ephemeral_owner == 0) group.persistent_claims.push_back(claim.path);
  }

  auto planner = read_contenders(with, at / group_paths::planner);
  if (!planner && !is_tolerable(planner.error())) return std::move(planner).error();
  if (planner) group.planner = *std::move(planner);
  return group;
}

recipe_findings judge_group(const std::string& path, const group_status& group, const partition_map* earlier,
                            std::int64_t now_ms) {
  auto found = judge_lock(join_path(path, group_paths::planner), group.planner, now_ms);
  for (const auto& claim : group.persistent_claims) {
    found.push_back({recipe_level::problem, "persistent_claim", claim,
                     "is persistent, so no member can acquire this partition",
                     "members create only ephemeral znodes here; if a copy or an import has created it, delete it"});
  }
  if (const auto& numbers = group.crash_looping; !numbers.empty()) {
    const bool is_one = numbers.size() == 1;
    const auto& owner = group.map.partitions[static_cast<std::size_t>(numbers.front())].target;
    found.push_back({recipe_level::problem, "crash_looping", path,
                     fmt::format("the partition{} {} {} crash-looping, with {}{} restarts", is_one ? "" : "s",
                                 number_ranges(numbers), is_one ? "is" : "are", is_one ? "" : "up to ", group.restarts),
                     fmt::format("see the log of {}", owner.empty() ? "the last owner" : "the member " + owner)});
  }
  examine_group_members(path, group.map, found);
  if (earlier != nullptr && !group.map.settled()) examine_group_moves(path, *earlier, group, found);
  return found;
}

result<lock_status> read_group_owners(client& with, const std::string& path) {
  lock_status found{.recipe = recipes::partitions::group_recipe, .contenders = {}, .unknown = {}};
  std::set<std::int64_t> owners;
  for (const bool is_claim : {true, false}) {
    auto paths = list_group_directory(with, join_path(path, is_claim ? group_paths::owners : group_paths::members));
    if (!paths) return std::move(paths).error();
    if (is_claim) {  // Sort by partition number: a shorter name has a lower number.
      std::stable_sort(paths->begin(), paths->end(), [](const auto& a, const auto& b) { return a.size() < b.size(); });
    }
    auto nodes = read_nodes(with, *paths, {}, if_private::include);
    if (!nodes) return std::move(nodes).error();
    for (auto& one : *nodes) {
      if (!one.readable) found.unreadable.push_back(one.path);
      if (!is_claim && owners.contains(one.node.stat.ephemeral_owner)) continue;
      if (is_claim) owners.insert(one.node.stat.ephemeral_owner);
      auto& data = one.node.data;
      if (!is_claim) data.clear();
      if (data.starts_with("id=")) data = std::string(recipes::partitions::field_of(data, "id"));
      found.contenders.push_back({is_claim ? contender_status::state::holds : contender_status::state::waits,
                                  is_claim ? contender_status::mode::exclusive : contender_status::mode::member,
                                  std::move(one.path),
                                  std::move(one.node),
                                  {},
                                  one.readable});
    }
  }
  std::sort(found.unreadable.begin(), found.unreadable.end());
  return found;
}

bool is_partition_group(client& with, const std::string& path, const call_options& wait) {
  const auto config = with.get(join_path(path, group_paths::config), {}, wait);
  return config && config->data.starts_with(recipes::partitions::config_prefix);
}

}  // namespace zkr::cli

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>

#include "cli/common/acl_check.hpp"
#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"
#include "cli/status/partition_status.hpp"
#include "cli/status/znode_reads.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::cli {
namespace {

std::string_view member_state(const partition_member& member) {
  if (!member.present) return "absent";
  if (member.restarting) return "restarting";
  return member.draining ? "draining" : member.planned ? "active" : "joining";
}

std::string text_or_dash(std::string_view text) { return text.empty() ? "-" : printable(text); }

std::string partition_rows(const partition_map& map) {
  text_table table({">PARTITION", "OWNER", ">TOKEN", "TARGET", "STANDBYS"});
  for (int number = 0; const auto& one : map.partitions) {
    table.add({fmt::to_string(number++), text_or_dash(one.owner),
               one.owner.empty() ? "-" : fmt::to_string(one.fencing_token), text_or_dash(one.target),
               text_or_dash(fmt::to_string(fmt::join(one.standbys, ",")))});
  }
  return table.text();
}

std::string member_rows(const partition_map& map) {
  std::map<std::string_view, std::vector<int>> owned;
  std::map<std::pair<std::string_view, std::string_view>, std::vector<int>> moves;
  for (int number = 0; const auto& one : map.partitions) {
    owned[one.owner].push_back(number);
    if (one.owner.empty() || one.owner != one.target) moves[{one.owner, one.target}].push_back(number);
    ++number;
  }
  text_table table({"MEMBER", "STATE", ">WEIGHT", "ZONE", "ADDRESS", ">OWNS", "PARTITIONS"});
  for (const auto& one : map.members) {
    table.add({printable(one.id), std::string(member_state(one)), fmt::to_string(one.weight), text_or_dash(one.zone),
               text_or_dash(one.address), fmt::to_string(owned[one.id].size()),
               text_or_dash(number_ranges(owned[one.id]))});
  }
  std::string text = table.empty() ? "" : table.text();
  for (const auto& [ends, numbers] : moves) {
    const auto from = printable(ends.first);
    const auto to = printable(ends.second);
    const auto what = from.empty() && to.empty() ? "not assigned"
                      : from.empty()             ? "waiting for " + to
                      : to.empty()               ? "being released by " + from
                                                 : fmt::format("moving from {} to {}", from, to);
    text += fmt::format("{}: {}\n", what, number_ranges(numbers));
  }
  return text;
}

/// Returns a line per member and per moving partition, or, if `each` is true, a line per partition. The last line is a summary.
std::string partition_table(const group_status& group, bool each) {
  const auto& map = group.map;
  auto text = each ? partition_rows(map) : member_rows(map);
  if (!group.crash_looping.empty()) text += fmt::format("crash-looping: {}\n", number_ranges(group.crash_looping));
  return text + fmt::format("{} on {}: {} moving, {} without an owner{}\n", counted(map.partitions.size(), "partition"),
                            counted(group.present_members(), "member"), group.moving(), group.unowned(),
                            map.paused ? "; rebalancing is paused" : "");
}

nlohmann::ordered_json partition_json(const std::string& path, const group_status& group) {
  const auto& map = group.map;
  using ordered = nlohmann::ordered_json;
  const auto or_null = [](const std::string& text) { return text.empty() ? ordered() : ordered(text); };
  ordered members = ordered::array();
  for (const auto& one : map.members) {
    members.push_back({{"id", one.id},
                       {"state", member_state(one)},
                       {"weight", one.weight},
                       {"zone", one.zone},
                       {"address", one.address}});
  }
  ordered partitions = ordered::array();
  for (int number = 0; const auto& one : map.partitions) {
    partitions.push_back({{"number", number++},
                          {"owner", or_null(one.owner)},
                          {"fencing_token", one.fencing_token},
                          {"target", or_null(one.target)},
                          {"standbys", one.standbys}});
  }
  return {{"path", path},
          {"count", map.partitions.size()},
          {"standbys", map.standbys},
          {"paused", map.paused},
          {"settled", map.settled()},
          {"crash_looping", group.crash_looping},
          {"members", std::move(members)},
          {"partitions", std::move(partitions)}};
}

struct partitions_arguments {
  std::string path;
  std::string drain;
  std::string undrain;
  bool pause = false;
  bool resume = false;
  int grow = 0;
  bool wait = false;
  bool each = false;
  bool json = false;
  acl_list acl;
};

constexpr const char* partitions_footer =
    R"(Shows the members of a group of `zkr shard` or partition_group, the partitions that each member
owns, and the partitions that are moving or crash-looping. With an option that changes the group,
zkr prints nothing unless you add --wait or --json.

A drained member keeps running without partitions, even after a restart, until --undrain. While
rebalancing is paused, the partitions of members that leave or are drained still get new owners.

--wait waits until every partition is owned by the member that it is assigned to, and a member named
by --drain owns none. If that takes longer than --timeout (default: 15s), the exit status is 1.

Examples:
  zkr partitions /app/crawlers
  zkr partitions /app/crawlers --drain host-2 --wait --timeout 5m
  zkr partitions /app/crawlers --grow 32)";

/// Undrains a member, but rejects an unknown ID, which is probably a typing error. The library itself accepts any ID, so
/// that its call can be retried.
result<void> undrain_known_member(partition_admin& admin, const partitions_arguments& given, const call_options& wait) {
  const auto map = admin.status(wait);
  if (!map) return map.error();
  if (map->find(given.undrain) != nullptr) return admin.undrain(given.undrain, wait);
  return error(errc::no_node, "undrain", given.path,
               fmt::format("the group has no member \"{}\", and that ID is not drained", given.undrain));
}

/// Returns nothing if no option asks for a change.
std::optional<result<void>> change_group(partition_admin& admin, const partitions_arguments& given,
                                         const call_options& wait) {
  if (!given.drain.empty()) return admin.drain(given.drain, wait);
  if (!given.undrain.empty()) return undrain_known_member(admin, given, wait);
  if (given.pause) return admin.pause(wait);
  if (given.resume) return admin.resume(wait);
  if (given.grow != 0) return admin.grow(given.grow, wait);
  return std::nullopt;
}

bool is_at_rest(const partition_map& map, const std::string& drained) {
  return map.settled() && std::none_of(map.partitions.begin(), map.partitions.end(),
                                       [&](const auto& one) { return one.owner == drained; });
}

std::string advice_after_timeout(const partition_map& map, const std::string& path) {
  if (std::all_of(map.members.begin(), map.members.end(), [](const auto& one) { return one.draining; })) {
    return "the group has no active member, so start or undrain one";
  }
  for (const auto& one : map.members) {
    if (!map.planned || (!one.restarting && (one.present || one.draining))) continue;
    return fmt::format("partitions are reserved for {}, so start that member or wait for its grace period to end",
                       printable(one.id));
  }
  return fmt::format("{}raise --timeout, or run zkr doctor {}", map.planned ? "" : "the planner has not acted yet; ",
                     printable(path));
}

int print_partitions(client& with, partition_admin& admin, const partitions_arguments& given, duration timeout) {
  const auto deadline = deadline_after(boot_clock::now(), timeout);
  // The status is not read atomically, so the group must appear stable in two successive reads.
  for (bool was_at_rest = false;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    const auto map = admin.status(operation_wait(with));
    if (!map) return print_error(map.error());
    const bool at_rest = !given.wait || is_at_rest(*map, given.drain);
    const bool confirmed = std::exchange(was_at_rest, at_rest) && at_rest;
    if (given.wait && !confirmed && boot_clock::now() < deadline) continue;
    const auto group = read_group_status(with, given.path, *map);
    if (!group) return print_error(group.error());
    const int printed =
        given.json ? print_json(partition_json(given.path, *group)) : print_raw(partition_table(*group, given.each));
    if (at_rest) return printed;
    return exit_with(exit_status::failure, "timed out after {} waiting for the partitions of {}; {}",
                     format_duration(timeout), printable(given.path), advice_after_timeout(*map, given.path));
  }
}

int show_partitions(const connection_settings& connection, const partitions_arguments& given) {
  auto with = connect_or_print_error(connection);
  if (!with) return exit_status::failure;
  auto acl = given.acl;
  if (!given.drain.empty()) {
    const acl_use use{.directory = join_path(given.path, recipes::partitions::group_paths::drained),
                      .needed = perms::read};
    if (const int status = choose_acl(*with, connection, acl, use); status != exit_status::ok) return status;
  }
  partition_admin admin(*with, given.path, std::move(acl));
  const auto changed = change_group(admin, given, operation_wait(*with));
  if (changed && !*changed) return print_error(changed->error());
  if (changed && !given.wait && !given.json) return exit_status::ok;

  const int status = print_partitions(*with, admin, given, connection.timeout.value_or(default_timeout));
  if (changed && status != exit_status::ok) print_message("the requested change is stored, and stays in effect");
  return status;
}

}  // namespace

void add_partitions_command(CLI::App& app, command_line& line) {
  auto* command =
      app.add_subcommand("partitions", "Show the owners in a partition group, drain a member, or pause moves");
  const auto given = std::make_shared<partitions_arguments>();
  add_path(*command, given->path)->description("Path of the partition group");
  const std::array changes = {
      command->add_option("--drain", given->drain, "Move all partitions away from this member")->type_name("ID"),
      command->add_option("--undrain", given->undrain, "Let a drained member own partitions again")->type_name("ID"),
      command->add_flag("--pause", given->pause, "Stop the moves that only improve the balance"),
      command->add_flag("--resume", given->resume, "Resume rebalancing after --pause"),
      add_integer(*command, "--grow", given->grow, 1, partition_limits::partitions,
                  "Raise the number of partitions to N")};
  for (auto* one : changes) {
    for (auto* other : changes) {
      if (one != other) one->excludes(other);
    }
  }
  add_acl(*command, given->acl)->needs(changes.front());
  command->add_flag("--wait", given->wait, "Wait until no partition is moving or without an owner");
  command->add_flag("--each", given->each, "Print a line for each partition, with its fencing token and standbys");
  command->add_flag("--json", given->json, "Print JSON");
  command->footer(partitions_footer);
  line.on(command, [&line, given] { return show_partitions(line.with, *given); });
}

}  // namespace zkr::cli

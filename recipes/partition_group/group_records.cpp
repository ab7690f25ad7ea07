#include "recipes/partition_group/group_records.hpp"

#include <algorithm>
#include <limits>

#include "core/ascii.hpp"
#include "recipes/common/integer_in.hpp"
#include "recipes/common/znode_use.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::recipes::partitions {
namespace {

using zkr::detail::take_until;

std::string list_text(const number_list& numbers) {
  std::string text;
  for (std::size_t first = 0, last = 0; first < numbers.size(); first = ++last) {
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1) ++last;
    if (first != 0) text += ',';
    text += std::to_string(numbers[first]);
    if (last != first) text.append("-").append(std::to_string(numbers[last]));
  }
  return text;
}

number_list parse_list(std::string_view text) {
  constexpr int highest = partition_limits::partitions - 1;
  number_list numbers;
  while (!text.empty()) {
    auto range = take_until(text, ',');
    const auto first = integer_in(take_until(range, '-'), numbers.empty() ? 0 : numbers.back() + 1, highest);
    const auto last = range.empty() ? first : integer_in(range, 0, highest);
    if (!first || !last) continue;
    for (int number = *first; number <= *last; ++number) numbers.push_back(number);
  }
  return numbers;
}

}  // namespace

std::string_view field_of(std::string_view data, std::string_view key) {
  while (!data.empty()) {
    auto line = take_until(data, '\n');
    if (take_until(line, '=') == key) return line;
  }
  return {};
}

std::string to_text(const group_config& config) {
  return std::string(config_prefix) + "1\ncount=" + std::to_string(config.count) +
         "\nstandbys=" + std::to_string(config.standbys) + "\npaused=" + (config.paused ? "1\n" : "0\n");
}

std::string to_text(const member_terms& terms) {
  return "weight=" + std::to_string(terms.weight) + "\nzone=" + terms.zone +
         "\ngrace_ms=" + std::to_string(terms.grace_ms) + "\ndraining=" + (terms.draining ? "1\n" : "0\n");
}

std::string to_text(const member_plan& plan) {
  return to_text(plan.terms) + "owns=" + list_text(plan.owns) + "\nstandby=" + list_text(plan.standby) + "\n";
}

std::string to_text(const route_list& routes) {
  std::string text;
  for (const auto& [token, numbers] : routes) text += std::to_string(token) + "=" + list_text(numbers) + "\n";
  return text;
}

void claim_history::add(std::int64_t time_ms) {
  ++claims;
  if (times_ms.size() == most_times) times_ms.erase(times_ms.begin());
  times_ms.push_back(time_ms);
}

std::string to_text(const claim_history& history) {
  std::string times;
  for (const auto time : history.times_ms) times += (times.empty() ? "" : ",") + std::to_string(time);
  return "claims=" + std::to_string(history.claims) + "\nclaimed_ms=" + times + "\n";
}

claim_history parse_claim_history(std::string_view data) {
  constexpr std::int64_t most = std::int64_t{1} << 60U;
  claim_history history;
  for (auto times = field_of(data, "claimed_ms"); !times.empty();) {
    if (const auto time = integer_in<std::int64_t>(take_until(times, ','), 0, most)) history.add(*time);
  }
  history.claims = integer_in<std::int64_t>(field_of(data, "claims"), 0, most).value_or(0);
  return history;
}

result<group_config> parse_config(std::string_view data, const std::string& path) {
  const auto wrong = [&](const std::string& what) {
    return error(errc::data_inconsistency, group_recipe, path, "the znode \"config\" " + what);
  };
  const auto format = field_of(data, "partition_group");
  if (format.empty()) return wrong("does not belong to a partition group; use another path");
  if (format != "1") return wrong("has the format " + std::string(format.substr(0, 20)) + "; upgrade this program");
  const auto count = integer_in(field_of(data, "count"), 1, partition_limits::partitions);
  const auto standbys = integer_in(field_of(data, "standbys"), 0, partition_limits::standbys);
  if (!count || !standbys) return wrong("has no valid count or standbys; restore its data");
  return group_config{*count, *standbys, field_of(data, "paused") == "1"};
}

member_terms parse_terms(std::string_view data) {
  constexpr std::int64_t longest = std::chrono::milliseconds(partition_limits::grace).count();
  return {.weight = integer_in(field_of(data, "weight"), 1, partition_limits::weight).value_or(1),
          .zone = std::string(field_of(data, "zone").substr(0, partition_limits::name_bytes)),
          .grace_ms = integer_in<std::int64_t>(field_of(data, "grace_ms"), 0, longest).value_or(0),
          .draining = field_of(data, "draining") == "1"};
}

member_plan parse_plan(std::string_view data) {
  return {parse_terms(data), parse_list(field_of(data, "owns")), parse_list(field_of(data, "standby"))};
}

route_list parse_routes(std::string_view data) {
  route_list routes;
  while (!data.empty()) {
    auto line = take_until(data, '\n');
    const auto token = integer_in<std::int64_t>(take_until(line, '='), 1, std::numeric_limits<std::int64_t>::max());
    if (token) routes[*token] = parse_list(line);
  }
  return routes;
}

error no_group(const std::string& path) {
  return error(errc::no_node, group_recipe, path,
               "there is no partition group at this path; the first member that joins with a count creates it");
}

std::optional<error> why_not_group_path(const std::string& path) {
  if (auto valid = check_path(path); !valid) return std::move(valid).error();
  return why_out_of_range(path, "the size of path", std::ssize(path), 1, partition_limits::path_bytes);
}

std::optional<error> why_not_member_id(const std::string& path, const std::string& id) {
  if (auto why = why_out_of_range(path, "the size of id", std::ssize(id), 1, partition_limits::name_bytes)) return why;
  if (id.find('/') == std::string::npos && check_path("/" + id)) return std::nullopt;
  return error(
      errc::invalid_argument, group_recipe, path,
      "id: \"" + id +
          "\" is not a valid znode name; it must not be \".\" or \"..\", or contain '/', a control character, invalid "
          "UTF-8, or another character that ZooKeeper does not allow, such as an emoji");
}

std::optional<error> why_out_of_range(const std::string& path, std::string_view name, std::int64_t value,
                                      std::int64_t least, std::int64_t most) {
  if (value >= least && value <= most) return std::nullopt;
  return error(errc::invalid_argument, group_recipe, path,
               std::string(name) + " is " + std::to_string(value) + ", but must be between " + std::to_string(least) +
                   " and " + std::to_string(most));
}

}  // namespace zkr::recipes::partitions

namespace zkr::recipes {

std::optional<znode_use> partition_group_use(const use_query& asked) {
  using partitions::group_paths;
  const auto parent = parent_path(asked.path);
  for (const auto part : {asked.path, parent}) {
    if (asked.action != znode_action::copy || std::ranges::count(group_paths::stored, node_name(part)) == 0) continue;
    const group_paths at{std::string(parent_path(part))};
    if (asked.facts.get(at / group_paths::config) != nullptr && asked.facts.get(at / group_paths::epochs) != nullptr)
      return znode_use{at.root, "partition group"};
  }
  const bool is_claim = asked.stat.ephemeral_owner != 0 && node_name(parent) == group_paths::owners &&
                        !tree_guard::is_guard_name(node_name(asked.path));
  if (asked.action != znode_action::remove || !is_claim || asked.covers(parent_path(parent))) return std::nullopt;
  const group_paths at{std::string(parent_path(parent))};
  const auto* const config = asked.facts.get(at / group_paths::config);
  if (config == nullptr || (config->stat.mzxid != 0 && !config->data.starts_with(partitions::config_prefix)))
    return std::nullopt;
  return znode_use{
      at.root,
      "shows that a member owns this partition, and deleting it could allow two owners; run zkr partitions "
      "with --drain, or stop the owner's process"};
}

}  // namespace zkr::recipes

#include "recipes/common/contenders/contender_names.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "client/holder_names.hpp"
#include "core/shell_word.hpp"
#include "recipes/common/contenders/reservation_name.hpp"
#include "recipes/common/znode_use.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {
namespace contender_names {

bool has_pattern(std::string_view path, std::string_view pattern) {
  return parse_sequence(node_name(path), pattern).has_value();
}

bool is_reader(std::string_view path) {
  return has_pattern(path, reader_pattern) || has_pattern(path, kazoo_reader_pattern);
}

bool belongs_to_kazoo(std::string_view path) {
  return has_pattern(path, kazoo_lock_pattern) || has_pattern(path, kazoo_reader_pattern);
}

std::optional<std::int32_t> contender_number(std::string_view name) {
  for (const auto pattern : all_patterns) {
    const auto number = parse_sequence(name, pattern);
    if (!number) continue;
    const auto before = name.substr(0, name.rfind(pattern));
    const bool is_hex = before.find_first_not_of("0123456789abcdef") == std::string_view::npos;
    if (before.starts_with("_c_") || (is_hex && (before.empty() || before.size() == 32))) return number;
  }
  return std::nullopt;
}

bool may_be_contender(std::string_view path) {
  if (zkr::detail::belongs_to_pause(path)) return false;
  return std::ranges::any_of(all_patterns, [path](std::string_view pattern) { return has_pattern(path, pattern); });
}

bool is_in_a_queue(std::string_view path) {
  const bool is_misplaced = has_pattern(path, lease_pattern) && node_name(parent_path(path)) != lease_directory;
  return contender_number(node_name(path)) && !is_misplaced;
}

std::string_view own_pattern_of(std::string_view path) {
  const auto of_mutex = zkr::detail::own_pattern_in(node_name(path), mutex_pattern);
  return of_mutex.empty() ? zkr::detail::own_pattern_in(node_name(path), latch_pattern) : of_mutex;
}

std::vector<std::string> with_own_patterns(std::vector<std::string> patterns, const std::vector<std::string>& names) {
  for (const auto& name : names) {
    const auto pattern = own_pattern_of(name);
    if (!pattern.empty() && std::find(patterns.begin(), patterns.end(), pattern) == patterns.end())
      patterns.emplace_back(pattern);
  }
  return patterns;
}

std::optional<std::string> stranger_pattern(std::string_view path) {
  auto name = node_name(path);
  if (name.size() < zkr::detail::sequence_width || is_reader(path) || is_handoff_request(name) ||
      name == zkr::detail::pause_flag || tree_guard::is_guard_name(name) ||
      !parse_sequence(name.substr(name.size() - zkr::detail::sequence_width), ""))
    return std::nullopt;
  name.remove_suffix(zkr::detail::sequence_width);
  // Drop everything up to the last digit, and the hex letters after it. That part is a UUID, a session ID or a host, so it
  // differs from one contender to the next.
  if (const auto digit = name.find_last_of("0123456789"); digit != std::string_view::npos)
    name.remove_prefix(std::min(name.find_first_not_of("abcdef", digit + 1), name.size()));
  if (name.size() > 1 && name.front() == '-') name.remove_prefix(1);  // The pattern would look like an option.
  return std::string(name);
}

bool is_step(std::string_view contender) { return is_reservation(parent_path(contender)); }

std::string lock_of(std::string_view contender) {
  constexpr std::string_view kazoos_suffix = "-__lock__";
  auto path = parent_path(contender);
  if (parse_sequence(node_name(contender), lease_pattern) || is_step(contender)) {
    path = parent_path(path);
  } else if (path.ends_with(kazoos_suffix) && node_name(path) != kazoos_suffix) {
    path.remove_suffix(kazoos_suffix.size());
  }
  return std::string(path);
}

bool is_handoff_request(std::string_view name) {
  return name.ends_with("_handoff") || name.find("_handoff-") != std::string_view::npos;
}

}  // namespace contender_names

namespace {

/// Whether a reservation has been idle for its limit. If the last process that used the reservation was killed, no timestamp
/// shows when the idle time began. The result is then false, because only a waiting contender can measure that time.
bool has_expired(const reservation_name& name, const stat_t& stat, const znode_facts& facts) {
  if (!name.idle_limit || stat.mzxid == 0 || stat.num_children != 0 || stat.pzxid > stat.mzxid) return false;
  return std::chrono::milliseconds(facts.now_ms() - stat.mtime) >= *name.idle_limit;
}

std::optional<znode_use> reservation_use(const use_query& asked, const reservation_name& name) {
  const auto* const found = asked.facts.get(std::string(asked.path));
  if (found == nullptr) return std::nullopt;
  if (asked.action == znode_action::remove && has_expired(name, found->stat, asked.facts)) return std::nullopt;
  const std::string lock(parent_path(asked.path));
  return znode_use{lock, fmt::format("is a reservation, whose owner holds the lock even while none of its processes is "
                                     "running; end it with zkr release {0} {1}, or with zkr break {0}",
                                     zkr::detail::shell_word(lock),
                                     found->data.empty() ? "ID" : zkr::detail::shell_word(found->data))};
}

/// Decides whether to protect an ephemeral sequential znode whose name matches no known contender. Such a znode could be
/// anything, for example a group's member. So it is protected only if it has known contenders as siblings. It is not
/// protected if it matches their `own_lock_pattern` and the command deletes the whole lock. That command first acquires the
/// lock, and thereby waits for the znode.
std::optional<znode_use> stranger_use(const use_query& asked) {
  using namespace contender_names;
  const std::string lock(parent_path(asked.path));
  const auto& contenders = asked.facts.children(lock, [](auto name) { return contender_number(name).has_value(); });
  const auto matches = [&asked](const std::string& pattern) { return has_pattern(asked.path, pattern); };
  if (contenders.empty() || (asked.covers(lock) && std::ranges::any_of(with_own_patterns({}, contenders), matches)))
    return std::nullopt;
  return znode_use{lock,
                   "has an owner that may hold the lock in this directory, and is not a client of zkrecipes, so it "
                   "cannot be asked; stop its process, and run the command again"};
}

}  // namespace

std::optional<znode_use> contender_use(const use_query& asked) {
  if (asked.action != znode_action::remove && asked.action != znode_action::overwrite) return std::nullopt;
  if (const auto name = reservation_name::parse(node_name(asked.path))) return reservation_use(asked, *name);
  if (asked.action != znode_action::remove) return std::nullopt;
  const bool is_ephemeral = asked.stat.ephemeral_owner != 0;
  if (asked.tree.empty() && (is_ephemeral || asked.stat.mzxid == 0) && contender_names::may_be_contender(asked.path))
    return znode_use{contender_names::lock_of(asked.path), holder_must_be_asked};
  const bool is_stranger =
      is_ephemeral && !contender_names::may_be_contender(asked.path) && contender_names::stranger_pattern(asked.path);
  return is_stranger ? stranger_use(asked) : std::nullopt;
}

}  // namespace zkr::recipes

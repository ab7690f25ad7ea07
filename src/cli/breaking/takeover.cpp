#include "cli/breaking/takeover.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>

#include "cli/common/contender_names.hpp"
#include "cli/common/text.hpp"
#include "cli/partitions/group_text.hpp"
#include "recipes/leader_election/ranks.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::cli {
namespace {

/// The data of the znodes with which the command holds a lock.
constexpr const char* remover_id = "zkr rm";
/// A waiter whose predecessor was first takes the lock without listing the queue again. No waiter behind two blockers does.
constexpr std::ptrdiff_t blockers_per_queue = 2;

bool has_marker(std::string_view path, std::string_view marker) {
  return recipes::parse_sequence(node_name(path), marker).has_value();
}

bool is_reader(std::string_view path) {
  return has_marker(path, contender_names::reader) || has_marker(path, contender_names::kazoos_reader);
}

/// zkrecipes and Curator give every contender such a name.
bool has_protected_name(std::string_view path) { return node_name(path).starts_with("_c_"); }

/// Returns the marker of a contender that all contenders of the same kind as `other` wait for.
std::string_view exclusive_marker_beside(std::string_view other) {
  if (has_marker(other, contender_names::latch)) return contender_names::latch;
  if (is_kazoos(node_name(other))) return contender_names::kazoos_lock;
  return is_reader(other) || has_marker(other, contender_names::writer) ? contender_names::writer
                                                                        : contender_names::mutex;
}

/// The holder of a permit is in `<path>/leases`, and the queue for permits is `<path>/locks`.
std::string_view without_leases(std::string_view lock) {
  return node_name(lock) == "leases" ? parent_path(lock) : lock;
}

}  // namespace

takeover::takeover(const connection_settings& settings, client& with, operations on, signal_source& signals,
                   std::stop_source stop)
    : settings_(settings),
      with_(with),
      on_(std::move(on)),
      signals_(signals),
      stop_(std::move(stop)),
      session_(with.session().id),
      blocker_prefix_(recipes::protected_name(recipes::random_uuid(on_), "")) {}

bool takeover::advance(const scanned_tree& tree) {
  has_acted_ = false;
  std::set<std::string> queues;
  for (const auto& [path, stat] : tree.ephemerals) {
    if (stat.ephemeral_owner == session_ || !has_contender_name(path)) continue;
    const std::string directory(parent_path(path));
    if (!has_marker(path, contender_names::lease)) {
      queues.insert(directory);
    } else if (can_ask(directory, path)) {
      ask(directory, {.path = path});
      if (node_name(directory) == "leases") queues.insert(join_path(parent_path(directory), "locks"));
    }
  }
  for (const auto& directory : queues) {
    const auto leases = join_path(parent_path(directory), "leases");
    if (stop_.stop_requested() || given_up_.contains(directory)) continue;
    take_queue(directory, node_name(directory) == "locks" && on_.exists(leases).has_value());
  }
  take_claims(tree);
  await_answers();
  if (!has_acted_) take_partitions(tree);
  return has_acted_;
}

// ---- queues ---------------------------------------------------------------------------------------------------------

bool takeover::is_blocker(std::string_view path) const { return node_name(path).starts_with(blocker_prefix_); }

void takeover::take_queue(const std::string& directory, bool is_of_semaphore) {
  const auto children = on_.children(directory);
  // Without a listing, nothing says that the contenders may be deleted.
  has_acted_ = has_acted_ || (!children && children.error().code() != errc::no_node);
  if (!children) return;
  std::vector<std::string> queue;
  const std::vector<std::string> markers(contender_names::all.begin(), contender_names::all.end());
  for (const auto& one : recipes::sort_contenders(children->names, markers).ordered) {
    queue.push_back(join_path(directory, one.name));
  }
  const auto own = [this](const std::string& path) { return is_blocker(path); };
  const bool is_blocked = std::count_if(queue.begin(), queue.end(), own) >= blockers_per_queue;
  auto ahead = queue;
  if (is_blocked) ahead.erase(std::find_if(ahead.begin(), ahead.end(), own), ahead.end());
  std::erase_if(ahead, own);
  const auto readers = std::find_if_not(ahead.begin(), ahead.end(), is_reader) - ahead.begin();
  const auto holders = std::min(ahead.size(), std::max<std::size_t>(1, static_cast<std::size_t>(readers)));

  // The first in a semaphore's queue holds nothing yet. It goes on to a permit, and is asked then.
  const bool may_block =
      std::none_of(queue.begin(), queue.end(), [](const auto& one) { return is_kazoos(node_name(one)); });
  for (std::size_t i = 0; i < holders && !is_of_semaphore; ++i) {
    if (!can_ask(directory, ahead[i])) return;
    ask(directory, {.path = ahead[i], .may_block = may_block});
  }
  if (is_blocked || add_blockers(directory, queue)) send_back(ahead, holders);
}

/// Queues up, so that no contender that comes later gets the lock.
bool takeover::add_blockers(const std::string& directory, const std::vector<std::string>& queue) {
  const auto marker = exclusive_marker_beside(queue.empty() ? directory : queue.front());
  transaction writes;
  for (const auto& one : queue) {
    if (is_blocker(one)) writes.remove(one);  // another client has deleted its partner
  }
  for (std::ptrdiff_t i = 0; i < blockers_per_queue; ++i) {
    writes.create(join_path(directory, blocker_prefix_ + std::string(marker)), remover_id,
                  create_options{.mode = create_mode::ephemeral_sequential});
  }
  const auto added = on_.commit(std::move(writes));
  has_acted_ = has_acted_ || added || added.error().outcome() == outcome::unknown;
  return added.has_value();
}

/// Deletes the waiters that are certain to list the queue again. They join it behind the blockers, and never get the lock.
void takeover::send_back(const std::vector<std::string>& ahead, std::size_t holders) {
  constexpr std::size_t most_at_once = 1000;
  if (ahead.size() <= holders) return;
  // The next waiter has to stay, unless it is a ranked candidate: those always list the queue.
  const auto staying = recipes::priority_in(node_name(ahead[holders])) ? holders : holders + 1;
  for (auto end = ahead.size(); end > staying;) {
    transaction writes;
    writes.check(ahead.front()).check(ahead[holders]);
    for (std::size_t count = 0; count < most_at_once && end > staying; ++count) writes.remove(ahead[--end]);
    has_acted_ = true;
    if (!on_.commit(std::move(writes))) return;
  }
}

// ---- claim elections ------------------------------------------------------------------------------------------------

void takeover::take_claims(const scanned_tree& tree) {
  // A claim writes its znode once, and the epoch znode, in the transaction that creates it.
  std::map<std::int64_t, std::string> by_czxid;
  for (const auto& [path, stat] : tree.ephemerals) {
    if (stat.ephemeral_owner != session_ && stat.version != 0 && !has_contender_name(path)) by_czxid[stat.czxid] = path;
  }
  if (by_czxid.empty()) return;
  constexpr std::string_view suffix = "_epoch";
  std::map<std::string, std::string> epochs;  // by the path of the claim
  const auto consider = [&](const std::string& path, std::int64_t mzxid) {
    if (tree.ephemerals.contains(path)) return;
    if (const auto claim = by_czxid.find(mzxid); claim != by_czxid.end()) epochs[claim->second] = path;
    if (!path.ends_with(suffix)) return;
    const auto claim = tree.ephemerals.find(std::string_view(path).substr(0, path.size() - suffix.size()));
    if (claim != tree.ephemerals.end() && by_czxid.contains(claim->second.czxid)) epochs.emplace(claim->first, path);
  };
  for (const auto& one : tree.znodes) consider(one.path, one.mzxid);
  if (tree.znodes.size() == 1) {
    const auto outside = tree.znodes.front().path + std::string(suffix);
    const auto epoch = on_.exists(outside);
    if (epoch && epoch->mzxid >= by_czxid.begin()->first) consider(outside, epoch->mzxid);
  }

  for (const auto& [claim, epoch] : epochs) {
    if (!can_ask(claim, claim)) continue;
    // The followers read before they claim, so this znode usually comes first. If it does not, the next leader is asked.
    auto occupy = [on = on_, path = claim, over = over_.get_token()](const watch_event& event) mutable {
      if (event.type != watch_event_type::removed || over.stop_requested()) return;
      on.async_create(path, remover_id, create_options{.mode = create_mode::ephemeral}, {});
    };
    (void)on_.children(claim, read_options{.watch = std::move(occupy)});  // new data does not use up such a watch
    ask(claim, {.path = claim, .epoch_path = epoch, .czxid = tree.ephemerals.at(claim).czxid});
  }
}

// ---- partition groups -----------------------------------------------------------------------------------------------

void takeover::take_partitions(const scanned_tree& tree) {
  std::set<std::string> candidates;
  for (const auto& [path, stat] : tree.ephemerals) {
    const auto directory = parent_path(path);
    const bool is_inside = directory.size() > tree.znodes.front().path.size();
    if (is_inside && (node_name(directory) == "members" || node_name(directory) == "owners"))
      candidates.emplace(parent_path(directory));
  }
  for (const auto& group : candidates) {
    if (stop_.stop_requested() || given_up_.contains(group) || !is_partition_group(with_, group)) continue;
    groups_.insert(group);
    empty_group(group);
  }
}

/// A member without a plan releases its partitions and can claim none. No planner writes new plans, because this client holds
/// their election by now.
void takeover::empty_group(const std::string& group) {
  const auto plans = on_.children(join_path(group, "plan"));
  for (std::size_t i = 0; plans && i < plans->names.size(); ++i) {
    if (on_.remove(join_path(join_path(group, "plan"), plans->names[i]))) has_acted_ = true;
  }
  const auto find_owner = [&]() -> std::optional<std::string> {
    const auto owners = join_path(group, "owners");
    const auto claims = on_.children(owners);
    if (!claims) return claims.error().code() == errc::no_node ? std::nullopt : std::optional(owners);
    const auto claim = std::find_if_not(claims->names.begin(), claims->names.end(), recipes::tree_guard::is_guard_name);
    return claim == claims->names.end() ? std::nullopt : std::optional(join_path(owners, *claim));
  };
  if (!find_owner()) return;
  has_acted_ = true;
  fmt::print(
      stderr,
      "zkr: asking the members of {} to release their partitions; waiting until they do or their sessions expire\n",
      printable(group));
  session_limit limit(settings_, with_);
  const auto began = boot_clock::now();
  while (const auto owner = find_owner()) {
    if (is_interrupted(signals_, std::chrono::milliseconds(100))) stop_.request_stop();
    if (stop_.stop_requested()) return;
    // This is as long as a break waits.
    if (boot_clock::now() - began > limit.known() * 22 / 10)
      return give_up(group, "a member", printable(*owner) + " has not been released");
  }
}

// ---- asking ---------------------------------------------------------------------------------------------------------

bool takeover::can_ask(const std::string& lock, const std::string& holder) {
  if (given_up_.contains(lock)) return false;
  const char* const running_under = std::getenv("ZKR_NODE");
  if (running_under != nullptr && holder == running_under) {
    give_up(lock, name_of(holder), "this command runs under that holder, and would be killed if it took the lock");
    return false;
  }
  if (lock == holder || has_protected_name(holder)) return true;
  if (const auto stat = on_.exists(holder); stat ? stat->ephemeral_owner == 0 : stat.error().code() == errc::no_node)
    return true;
  give_up(lock, name_of(holder), "it is not a client of zkrecipes, so it cannot be asked");
  return false;
}

void takeover::ask(const std::string& lock, detail::break_request request) {
  requests_.push_back(std::move(request));
  locks_.push_back(lock);
}

void takeover::await_answers() {
  std::vector<detail::break_request> requests;
  std::vector<std::pair<std::string, std::string>> asked;  // the lock and the holder
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    if (given_up_.contains(locks_[i])) continue;
    asked.emplace_back(locks_[i], requests_[i].path);
    fmt::print(stderr, "zkr: asking {} to give up {}; waiting until it does or its session expires\n",
               name_of(requests_[i].path), printable(without_leases(locks_[i])));
    requests.push_back(std::move(requests_[i]));
  }
  requests_.clear();
  locks_.clear();
  if (requests.empty()) return;
  has_acted_ = true;
  const auto outcomes = run_breaks(settings_, with_, std::move(requests), signals_, stop_);
  for (std::size_t i = 0; i < outcomes.size() && !stop_.stop_requested(); ++i) {
    const auto& [lock, holder] = asked[i];
    if (!outcomes[i]) {
      give_up(lock, name_of(holder), "it could not be asked: " + printable(outcomes[i].error().message()));
    } else if (*outcomes[i] == detail::break_result::unanswered) {
      give_up(lock, name_of(holder), "its session is alive and has not responded, so it may be a client of Curator");
    }
  }
}

// ---- warnings -------------------------------------------------------------------------------------------------------

std::string takeover::name_of(const std::string& holder) {
  const auto found = on_.get(holder);
  return holder_name(holder, found ? *found : node{});
}

void takeover::give_up(const std::string& lock, const std::string& name, std::string_view reason) {
  given_up_.insert(lock);
  fmt::print(stderr,
             "zkr: warning: deleting {} although {} holds it: {}. Another process can hold it at the same time, until "
             "that holder notices or is stopped\n",
             printable(without_leases(lock)), name, reason);
}

void takeover::warn_of_others(const scanned_tree& tree) {
  std::vector<std::string_view> others;
  for (const auto& [path, stat] : tree.ephemerals) {
    const bool is_dealt_with =
        stat.ephemeral_owner == session_ || given_up_.contains(path) || given_up_.contains(parent_path(path)) ||
        groups_.contains(parent_path(parent_path(path))) || (has_contender_name(path) && has_protected_name(path)) ||
        recipes::tree_guard::is_guard_name(node_name(path));
    if (!is_dealt_with) others.emplace_back(path);
  }
  if (others.empty() || std::exchange(has_warned_of_others_, true)) return;
  fmt::print(stderr,
             "zkr: warning: deleting the ephemeral znode {}{}, whose owners cannot be asked. If they hold "
             "tasks or locks of another kind, they go on working until they notice; stop them before you use the path "
             "again\n",
             printable(others.front()), others.size() == 1 ? "" : fmt::format(" and {} more", others.size() - 1));
}

}  // namespace zkr::cli

#include "client/session/ephemeral_budget.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace zkr::detail {
namespace {

constexpr std::size_t path_length_bytes = 4;
/// A sequence number has ten digits. After the counter has overflowed, it may have a minus sign as well.
constexpr std::size_t sequence_digits = 10;
constexpr std::size_t recount_reads_in_flight = 256;
/// A program that keeps hitting the limit causes a few recounts at once, and after that one per interval.
constexpr auto recount_interval = std::chrono::seconds(1);
constexpr int recount_burst = 3;

std::string_view parent_of_prefix(std::string_view prefix) {
  return prefix.substr(0, std::max<std::size_t>(prefix.rfind('/'), 1));
}

std::string path_of_child(const std::string& parent, std::string_view name) {
  return std::string(parent == "/" ? "" : parent).append("/").append(name);
}

}  // namespace

std::size_t ephemeral_budget::cost(std::string_view path, bool sequential) const noexcept {
  return path_length_bytes + chroot_bytes_ + path.size() + (sequential ? sequence_digits : 0);
}

bool ephemeral_budget::reserve(std::size_t bytes) noexcept {
  if (state_.inherited || used() + bytes > limit_) return false;
  state_.reserved += bytes;
  return true;
}

void ephemeral_budget::add(std::string_view path) {
  if (state_.paths.insert(path)) state_.counted += cost(path);
}

void ephemeral_budget::add_unnamed(std::string_view prefix) {
  ++state_.unnamed[std::string(prefix)];
  state_.counted += cost(prefix, true);
}

std::optional<std::string_view> ephemeral_budget::unnamed_prefix(std::string_view path) const {
  for (const auto suffix : {sequence_digits, sequence_digits + 1}) {
    const auto prefix = path.substr(0, path.size() - std::min(suffix, path.size()));
    if (state_.unnamed.contains(prefix)) return prefix;
  }
  return std::nullopt;
}

std::optional<std::string_view> ephemeral_budget::name(std::string_view path) {
  const auto prefix = unnamed_prefix(path);
  if (!prefix || state_.paths.contains(path)) return std::nullopt;
  const auto entry = state_.unnamed.find(*prefix);
  if (--entry->second == 0) state_.unnamed.erase(entry);
  state_.counted -= cost(*prefix, true);
  add(path);
  return prefix;
}

bool ephemeral_budget::remove_unnamed(std::string_view prefix) {
  const auto entry = state_.unnamed.find(prefix);
  if (entry == state_.unnamed.end()) return false;
  state_.counted -= entry->second * cost(prefix, true);
  state_.unnamed.erase(entry);
  return true;
}

bool ephemeral_budget::remove(std::string_view path) {
  if (!state_.paths.erase(path)) return false;
  state_.counted -= cost(path);
  return true;
}

bool ephemeral_budget::begin_recount(std::size_t bytes, time_point submitted, time_point now) {
  if (bytes > limit_ || submitted <= state_.recounted_at) return false;
  // Reset the rate limit after an idle time, or if the last recount freed more than an eighth of the budget. Many creates
  // have filled that space again since, so one more recount adds little to their load.
  if (state_.rested_at < now || state_.freed > limit_ / 8) state_.rested_at = now;
  if (state_.rested_at > now + (recount_burst - 1) * recount_interval) return false;
  state_.rested_at += recount_interval;
  state_.recounted_at = now;
  state_.freed = 0;
  using kind = query::kind;
  state_.to_ask.push_back(
      // The write barrier makes the following reads show deletions by other clients, and this client's own delayed creates.
      {kind::write_barrier, "/"});
  if (std::exchange(state_.inherited, false)) state_.to_ask.push_back({kind::ephemerals, "/"});
  std::set<std::string_view> parents;
  for (const auto& entry : state_.unnamed) parents.insert(parent_of_prefix(entry.first));
  for (const auto parent : parents) state_.to_ask.push_back({kind::children, std::string(parent)});
  state_.paths.for_each([this](std::string_view path) { state_.to_ask.push_back({kind::exists, std::string(path)}); });
  return true;
}

std::optional<ephemeral_budget::query> ephemeral_budget::next_query() {
  if (state_.to_ask.empty() || state_.asked >= recount_reads_in_flight) return std::nullopt;
  auto next = std::move(state_.to_ask.front());
  state_.to_ask.pop_front();
  ++state_.asked;
  return next;
}

void ephemeral_budget::take_answer(const query& asked, const answer& found) {
  --state_.asked;
  if (found.code != errc::ok && found.code != errc::no_node) return;  // A znode that cannot be checked still counts.
  switch (asked.what) {
    case query::kind::write_barrier:
    case query::kind::remove: return;
    case query::kind::ephemerals:
      for (const auto& path : found.names) add(path);
      return;
    case query::kind::children: return name_children(asked.path, found.names);
    case query::kind::exists:
      if (found.is_ours) return;
      state_.freed += cost(asked.path);
      remove(asked.path);
  }
}

// A sequential create whose reply was lost is counted only by its prefix. This function finds the children of `parent` that
// match such a prefix, and counts their paths instead. It also queues a read of each, to check that this session owns it.
void ephemeral_budget::name_children(const std::string& parent, const std::vector<std::string>& names) {
  for (const std::string_view name : names) {
    auto path = path_of_child(parent, name);
    if (!unnamed_prefix(path) || state_.paths.contains(path)) continue;
    add(path);
    state_.to_ask.push_back({query::kind::exists, std::move(path)});
  }
  std::erase_if(state_.unnamed, [&](const auto& entry) {
    const bool is_listed = parent_of_prefix(entry.first) == parent;
    if (is_listed) state_.counted -= entry.second * cost(entry.first, true);
    return is_listed;
  });
}

}  // namespace zkr::detail

#include "client/watch/watch_table.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <utility>

namespace zkr {

std::string_view to_string(watch_event_type type) noexcept {
  switch (type) {
    case watch_event_type::created: return "created";
    case watch_event_type::removed: return "removed";
    case watch_event_type::data_changed: return "data_changed";
    case watch_event_type::children_changed: return "children_changed";
    case watch_event_type::session_lost: return "session_lost";
    case watch_event_type::closed: break;
  }
  return "closed";
}

namespace detail {
namespace {

/// Moves the watches whose owners are gone, and returns their number.
std::size_t move_unwanted(std::vector<waiting_watch>& from, std::vector<waiting_watch>& to) {
  const auto is_wanted = [](const waiting_watch& one) { return !one.owner || !one.owner->expired(); };
  const auto end = std::stable_partition(from.begin(), from.end(), is_wanted);
  const auto count = static_cast<std::size_t>(from.end() - end);
  std::move(end, from.end(), std::back_inserter(to));
  from.erase(end, from.end());
  return count;
}

}  // namespace

void watch_table::add(watch_kind kind, std::string_view path, waiting_watch one, time_point now) {
  if (size_ >= sweep_at_) sweep();
  ++size_;
  auto& paths = kinds_[static_cast<std::size_t>(kind)];
  auto found = paths.find(path);
  if (found == paths.end()) found = paths.emplace(std::string(path), place{.looked_at = now}).first;
  found->second.waiting.push_back(std::move(one));
}

void watch_table::sweep() {
  for (auto& paths : kinds_) {
    for (auto at = paths.begin(); at != paths.end();) {
      auto& waiting = at->second.waiting;
      size_ -= move_unwanted(waiting, dropped_);
      if (waiting.empty())
        abandoned_.emplace(at->first, &paths == &kinds_[static_cast<std::size_t>(watch_kind::child)]);
      at = waiting.empty() ? paths.erase(at) : std::next(at);
    }
  }
  sweep_at_ = std::max(least_sweep, 2 * size_);
}

std::set<watch_table::server_watch> watch_table::take_abandoned() {
  sweep();
  std::erase_if(abandoned_, [this](const server_watch& one) {
    const auto left = of(one.first);
    return one.second ? !left.child.empty() : !left.data.empty() || !left.exist.empty();
  });
  return std::exchange(abandoned_, {});
}

bool watch_table::watches(std::string_view path) const noexcept {
  return std::any_of(kinds_.begin(), kinds_.end(),
                     [path](const auto& paths) { return paths.find(path) != paths.end(); });
}

watch_table::unwanted watch_table::take_unwanted(std::initializer_list<watch_kind> kinds, std::string_view path) {
  unwanted all;
  bool anybody = false;
  for (const auto kind : kinds) {
    auto& paths = kinds_[static_cast<std::size_t>(kind)];
    const auto found = paths.find(path);
    if (found == paths.end()) continue;
    auto& waiting = found->second.waiting;
    move_unwanted(waiting, all.watches);
    anybody = anybody || !waiting.empty();
    if (waiting.empty()) paths.erase(found);
  }
  size_ -= all.watches.size();
  all.nobody_left = !all.watches.empty() && !anybody;
  return all;
}

std::vector<waiting_watch> watch_table::take(wire::event_type type, std::string_view path) {
  std::vector<waiting_watch> fired;
  const auto drain = [&](watch_kind kind) {
    auto& paths = kinds_[static_cast<std::size_t>(kind)];
    const auto found = paths.find(path);
    if (found == paths.end()) return;
    auto& waiting = found->second.waiting;
    size_ -= waiting.size();
    std::move(waiting.begin(), waiting.end(), std::back_inserter(fired));
    paths.erase(found);
  };
  switch (type) {
    case wire::event_type::created:
    case wire::event_type::data_changed:
      drain(watch_kind::data);
      drain(watch_kind::exist);
      break;
    case wire::event_type::children_changed: drain(watch_kind::child); break;
    case wire::event_type::removed:
      drain(watch_kind::data);
      drain(watch_kind::exist);
      drain(watch_kind::child);
      break;
    case wire::event_type::none: break;
  }
  return fired;
}

std::vector<std::pair<std::string, waiting_watch>> watch_table::take_all() {
  std::vector<std::pair<std::string, waiting_watch>> all;
  for (auto& paths : kinds_) {
    for (auto& [path, there] : paths) {
      for (auto& one : there.waiting) all.emplace_back(path, std::move(one));
    }
    paths.clear();
  }
  abandoned_.clear();
  size_ = 0;
  return all;
}

template <typename Condition>
void watch_table::take_if(watch_kind kind, std::string_view path, wire::event_type type, Condition fires,
                          std::vector<missed>& into) {
  auto& paths = kinds_[static_cast<std::size_t>(kind)];
  const auto found = paths.find(path);
  if (found == paths.end()) return;
  auto& waiting = found->second.waiting;
  const auto end = std::stable_partition(waiting.begin(), waiting.end(), std::not_fn(fires));
  for (auto at = end; at != waiting.end(); ++at) into.push_back({type, std::move(*at)});
  size_ -= static_cast<std::size_t>(waiting.end() - end);
  waiting.erase(end, waiting.end());
  if (waiting.empty()) paths.erase(found);
}

std::vector<watch_table::missed> watch_table::take_unreadable(std::string_view path, const strand& rereading) {
  std::vector<missed> all;
  const auto any = [](const waiting_watch&) { return true; };
  take_if(watch_kind::exist, path, wire::event_type::created, any, all);
  for (auto& one : take_rereading(path, rereading)) all.push_back(std::move(one));
  return all;
}

std::vector<watch_table::missed> watch_table::take_rereading(std::string_view path, const strand& rereading) {
  std::vector<missed> all;
  const auto rereads = [&rereading](const waiting_watch& one) { return one.where.get() == &rereading; };
  take_if(watch_kind::exist, path, wire::event_type::data_changed, rereads, all);
  take_if(watch_kind::data, path, wire::event_type::data_changed, rereads, all);
  take_if(watch_kind::child, path, wire::event_type::children_changed, rereads, all);
  return all;
}

std::vector<watch_table::missed> watch_table::take_missed(std::string_view path, const stat_t* now,
                                                          const strand& rereading) {
  std::vector<missed> all;
  const auto look = [&](watch_kind kind, wire::event_type type, std::int64_t changed) {
    const auto is_older = [changed](const waiting_watch& one) { return one.since < changed; };
    take_if(kind, path, type, is_older, all);
  };
  constexpr auto always = std::numeric_limits<std::int64_t>::max();
  if (now == nullptr) {
    const auto rereads = [&rereading](const waiting_watch& one) { return one.where.get() == &rereading; };
    take_if(watch_kind::data, path, wire::event_type::data_changed, rereads, all);
    take_if(watch_kind::child, path, wire::event_type::children_changed, rereads, all);
    look(watch_kind::data, wire::event_type::removed, always);
    look(watch_kind::child, wire::event_type::removed, always);
  } else {
    look(watch_kind::data, wire::event_type::data_changed, now->mzxid);
    look(watch_kind::exist, wire::event_type::created, always);
    const auto differs = [now](const waiting_watch& one) {
      return one.since < now->pzxid || one.children > now->num_children;
    };
    take_if(watch_kind::child, path, wire::event_type::children_changed, differs, all);
  }
  return all;
}

std::vector<std::string> watch_table::silent_since(time_point before, time_point now, std::size_t most) {
  std::vector<std::string> all;
  for (auto& paths : kinds_) {
    for (auto& [path, there] : paths) {
      if (there.looked_at > before) continue;
      if (all.size() == most) return all;
      all.push_back(path);
      for (auto& others : kinds_) {  // One poll covers all kinds of watches on the path.
        if (const auto same = others.find(path); same != others.end()) same->second.looked_at = now;
      }
    }
  }
  return all;
}

std::vector<watched_paths> watch_table::in_pieces(std::size_t most_bytes, std::size_t overhead) const {
  std::vector<watched_paths> pieces;
  auto bytes = most_bytes;
  for (const auto kind : {watch_kind::data, watch_kind::exist, watch_kind::child}) {
    for (const auto& [path, waiting] : kinds_[static_cast<std::size_t>(kind)]) {
      const auto more = path.size() + overhead;
      if (pieces.empty() || bytes + more > most_bytes) {
        pieces.emplace_back();
        bytes = 0;
      }
      bytes += more;
      auto& piece = pieces.back();
      (kind == watch_kind::data ? piece.data : kind == watch_kind::exist ? piece.exist : piece.child).push_back(path);
    }
  }
  return pieces;
}

watched_paths watch_table::of(const std::string& path) const {
  const auto has = [&](watch_kind kind) {
    return kinds_[static_cast<std::size_t>(kind)].contains(path) ? std::vector{path} : std::vector<std::string>();
  };
  return {has(watch_kind::data), has(watch_kind::exist), has(watch_kind::child)};
}

}  // namespace detail
}  // namespace zkr

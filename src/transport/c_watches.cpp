#include "transport/c_watches.hpp"

#include <utility>

namespace zkr::transport {

namespace {

/// Returns the zxid of the last change of the data or the children that a read has returned.
std::int64_t last_change(const wire::reply& body) {
  if (const auto* const node = std::get_if<wire::stat_reply>(&body)) return node->stat.mzxid;
  if (const auto* const node = std::get_if<wire::get_data_reply>(&body)) return node->stat.mzxid;
  const auto* const list = std::get_if<wire::get_children_reply>(&body);
  return list != nullptr && list->stat ? list->stat->pzxid : 0;
}

}  // namespace

std::optional<wire::event_type> c_watches::answered(const watched_node& at, bool exists, errc code,
                                                    const wire::reply& body) {
  auto& all = places(at.children);
  const auto found = all.find(at.path);
  const bool was_forgotten = found != all.end() && found->second.needs_read();
  if (code != errc::ok && !(exists && code == errc::no_node)) {
    if (!was_forgotten || code != errc::no_node || found->second.seen == absent) return std::nullopt;
    all.erase(found);
    return wire::event_type::removed;
  }
  const auto now = code == errc::ok ? last_change(body) : absent;
  if (found == all.end()) {
    all.emplace(at.path, place{.seen = now});
    return std::nullopt;
  }
  const auto before = std::exchange(found->second, {.seen = now}).seen;
  if (!was_forgotten || before == now) return std::nullopt;
  if (now == absent) return wire::event_type::removed;
  if (before == absent) return wire::event_type::created;
  return at.children ? wire::event_type::children_changed : wire::event_type::data_changed;
}

void c_watches::fired(wire::event_type type, std::string_view path) {
  for (const bool children : {false, true}) {
    if (type != wire::event_type::removed && children != (type == wire::event_type::children_changed)) continue;
    auto& all = places(children);
    if (const auto found = all.find(path); found != all.end()) all.erase(found);
  }
}

void c_watches::unwanted(const watched_node& at) {
  auto& all = places(at.children);
  const auto found = all.find(at.path);
  if (found == all.end()) return;
  found->second.unwanted = true;
  if (found->second.forgotten) all.erase(found);
}

void c_watches::removed(const watched_node& at) {
  auto& all = places(at.children);
  const auto found = all.find(at.path);
  if (found != all.end() && found->second.unwanted) all.erase(found);
}

// Data watches are forgotten first, because they are cheaper to restore. That read returns only a stat, not all child names.
std::vector<watched_node> c_watches::to_forget() {
  std::vector<watched_node> all;
  std::size_t bytes = 0;
  for (const bool children : {false, true}) {
    auto& nodes = places(children);
    for (auto at = nodes.begin(); at != nodes.end();) {
      if (at->second.unwanted) {
        all.push_back({at->first, children});
        at = nodes.erase(at);
        continue;
      }
      if (!at->second.forgotten) bytes += at->first.size() + overhead_;
      ++at;
    }
  }
  for (const bool children : {false, true}) {
    for (auto& [path, there] : places(children)) {
      if (bytes <= most_bytes_) return all;
      if (std::exchange(there.forgotten, true)) continue;
      bytes -= path.size() + overhead_;
      all.push_back({path, children});
    }
  }
  return all;
}

void c_watches::doubt_all() {
  for (auto& nodes : nodes_) {
    for (auto& [path, there] : nodes) there.doubted = true;
  }
}

void c_watches::begin_again() {
  again_.clear();
  for (const bool children : {false, true}) {
    for (const auto& [path, there] : places(children)) {
      if (there.needs_read()) again_.push_back({path, children});
    }
  }
}

std::optional<watched_node> c_watches::next_forgotten() {
  while (!again_.empty()) {
    auto next = std::move(again_.front());
    again_.pop_front();
    const auto& all = places(next.children);
    const auto found = all.find(next.path);
    if (found != all.end() && found->second.needs_read())
      return next;  // Another read may have restored the watch meanwhile.
  }
  return std::nullopt;
}

}  // namespace zkr::transport

#include <algorithm>
#include <iterator>

#include "client/core/core_section.hpp"
#include "client/core/inner_calls.hpp"
#include "client/core/session_link.hpp"

// The client core's watches: what they take, their events, and what becomes of those that nobody wants any more.
namespace zkr::detail {
namespace {

/// The most bytes of paths in one request. It stays far below any usual jute.maxbuffer, because a server that rejects it
/// would reject it again on every connection.
constexpr std::size_t most_bytes_at_once = std::size_t{32} << 10U;

}  // namespace

// Of a read, which leaves it where there is a node; of an `exists` in any case.
void client_core::keep_watch(section& held, call& of, errc code, const wire::reply& body, std::int64_t since) {
  if (code != errc::ok && (code != errc::no_node || of.type != wire::opcode::exists)) return;
  const bool unwanted = of.watch_owner && of.watch_owner->expired();
  const auto kind = of.type == wire::opcode::get_children2 ? watch_kind::child
                    : code == errc::no_node                ? watch_kind::exist
                                                           : watch_kind::data;
  const auto* const list = std::get_if<wire::get_children_reply>(&body);
  const auto children = list != nullptr && list->stat ? list->stat->num_children : 0;
  watches_.add(kind, of.path, {std::move(of.watch), of.watch_where, std::move(of.watch_owner), since, children},
               runtime().clock().now());
  if (unwanted) drop_unwanted_watches(held, of.path);
  if (watches_.has_abandoned()) clean_up_watches_later();
  arm_look();
}

void client_core::on_watch_event(const session_link& from, const transport::watch_event& event) {
  section held(*this);
  if (&from != link_.get() || event.type == wire::event_type::none) return;
  if (!trees_.empty()) tell_trees(held, event);
  if (event.type == wire::event_type::removed && trees_.contains(event.path)) {
    // The event may be about a descendant (see root_audit), so recipes and subscriptions only learn that they have to
    // read the znode again.
    for (const auto change : {wire::event_type::data_changed, wire::event_type::children_changed}) {
      for (auto& one : watches_.take(change, event.path)) {
        const auto type = one.where == inner_strand_ ? change : event.type;
        tell(held, std::move(one), type, event.path, event.received);
      }
    }
  }
  for (auto& one : watches_.take(event.type, event.path)) {
    tell(held, std::move(one), event.type, event.path, event.received);
  }
}

void client_core::tell(section& held, waiting_watch one, wire::event_type what, std::string_view path,
                       time_point noticed) {
  const auto type = what == wire::event_type::created        ? watch_event_type::created
                    : what == wire::event_type::data_changed ? watch_event_type::data_changed
                    : what == wire::event_type::removed      ? watch_event_type::removed
                                                             : watch_event_type::children_changed;
  auto handler = std::move(one.handler);
  if (observed_ && one.where != inner_strand_) {  // subscriptions, on that one, tell themselves
    handler = [to = options_.observer, threads = options_.runtime, noticed,
               handler = std::move(handler)](const watch_event& event) mutable {
      to->on_watch(threads->clock().now() - noticed);
      handler(event);
    };
  }
  auto run = [handler = std::move(handler), type, path = std::string(path)]() mutable {
    handler({.type = type, .path = std::move(path)});
  };
  if (one.where->push(std::move(run))) held.todo.kicks.push_back(one.where);
}

// Registers the one-shot watches of an earlier connection anew, for a transport that does not do so by itself.
void client_core::rearm_watches() {
  queue_.take_if([](const call& one) { return one.type == wire::opcode::set_watches; });
  const auto& info = machine_.info();
  // Where not all were registered on the last connection, what some have missed began before it.
  if (registering_.generation != info.generation || registering_.unanswered == 0) {
    registering_ = {.generation = info.generation, .since = last_zxid_};
  }
  auto pieces = watches_.in_pieces(most_bytes_at_once, watch_budget::overhead_bytes + chroot_.size());
  registering_.unanswered = pieces.size();
  for (auto& piece : pieces) {
    auto one = std::make_shared<set_watches_call>(weak_from_this(), registering_.since, std::move(piece));
    one->generation = info.generation;
    one->connection = info.connection;
    queue_.add(std::move(one));
  }
}

void client_core::on_watches_registered(std::uint64_t connection) {
  const section held(*this);
  if (connection == machine_.info().connection && registering_.unanswered > 0) --registering_.unanswered;
}

void client_core::forget_watches(const std::string& path) {
  section held(*this);
  leave_unwanted_tree(held, path);
  drop_unwanted_watches(held, path);
}

void client_core::forget_watches_later() {
  const std::scoped_lock lock(mutex_);
  clean_up_watches_later();
}

void client_core::clean_up_watches_later() {
  alarms_.set_by(alarm::watch_cleanup, runtime().clock().now() + std::chrono::seconds(1));
}

void client_core::drop_abandoned_watches() {
  auto abandoned = watches_.take_abandoned();
  // A server keeps watches only for a connection, but libzookeeper would set them again.
  if (abandoned.empty() || (machine_.info().state != session_state::connected && !can_.rearms_watches)) return;
  const auto spare = [&](const std::shared_ptr<call>& one) {
    if (!one->has_watch || one->at == call::stage::done) return;
    for (const bool of_children : {false, true}) {
      if (abandoned.erase({one->path, of_children}) != 0) watches_.abandon({one->path, of_children});
    }
  };
  in_flight_.for_each(spare);
  queue_.for_each(spare);
  if (watches_.has_abandoned()) clean_up_watches_later();
  for (const auto& [path, of_children] : abandoned) {
    if (has_tree_watch(path)) continue;
    using kind = remove_watches_call::kind;
    auto one = std::make_shared<remove_watches_call>(weak_from_this(), path, of_children ? kind::children : kind::data);
    one->generation = machine_.info().generation;
    queue_.add(std::move(one));
  }
}

// Whether a matching request for the path is queued or in flight. A removal that follows it would undo its watch.
bool client_core::is_asked_for(const std::string& path, bool (*by)(const call&)) const {
  bool asked_for = false;
  const auto look = [&](const std::shared_ptr<call>& one) {
    asked_for = asked_for || (by(*one) && one->at != call::stage::done && one->path == path);
  };
  in_flight_.for_each(look);
  queue_.for_each(look);
  return asked_for;
}

// Else servers would keep them until their events come.
void client_core::drop_unwanted_watches(section& held, const std::string& path) {
  const bool asked_for = is_asked_for(path, [](const call& one) { return one.has_watch; });
  const auto drop = [&](std::initializer_list<watch_kind> kinds, remove_watches_call::kind which) {
    auto unwanted = watches_.take_unwanted(kinds, path);
    std::move(unwanted.watches.begin(), unwanted.watches.end(), std::back_inserter(held.todo.forgotten));
    if (!unwanted.nobody_left || has_tree_watch(path)) return;
    if (asked_for) {  // That request may fail, or set the other kind of watch.
      watches_.abandon({path, which == remove_watches_call::kind::children});
      return clean_up_watches_later();
    }
    auto one = std::make_shared<remove_watches_call>(weak_from_this(), path, which);
    one->generation = machine_.info().generation;
    queue_.add(std::move(one));
  };
  drop({watch_kind::data, watch_kind::exist}, remove_watches_call::kind::data);
  drop({watch_kind::child}, remove_watches_call::kind::children);
}

}  // namespace zkr::detail

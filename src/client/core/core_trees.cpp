#include <algorithm>
#include <iterator>

#include "client/core/core_section.hpp"
#include "client/core/inner_calls.hpp"
#include "zkrecipes/path.hpp"

// The client core's persistent recursive watches (addWatch, ZooKeeper 3.6 and later). Each lasts for one connection.
// Its owner sets it again after a reconnect and compares its data, because the server does not replay missed events.
//
// A recursive watch shares its root with the one-shot watches of the same path. A server has one table of data watches
// and one of child watches. Apache 3.6 to 3.8 keep a single mode per table, path and connection, so the later watch
// replaces the earlier one, and they enter a recursive watch in both tables. 3.9 keeps all modes (ZOOKEEPER-4466).
// These rules work on all of them:
//
// - The client sends no one-shot data watch for a root. The events of the recursive watch serve its owner instead.
// - It does send child watches. The recursive watch cannot serve them, because it is silent about unreadable children,
//   and it does not need its entry in the table of child watches.
// - addWatch may replace the root's child watch, and removeWatches removes all watches of the root. The request that
//   directly follows each of them sets those watches again, and its stat shows what they have missed.
namespace zkr::detail {
namespace {

bool sets_tree_watch(const call& one) noexcept { return one.whole_tree && one.has_watch; }

}  // namespace

// Returns the one-shot watch that a request sets on the server. It is called in the order in which requests are sent.
transport::watch_mode client_core::watch_left_by(call& one) {
  if (one.whole_tree) {
    one.has_watch ? on_sending_tree_watch(one.path) : on_sending_tree_removal(one.path);
    return transport::watch_mode::none;
  }
  const bool served_by_tree = one.has_watch && one.type != wire::opcode::get_children2 && has_tree_watch(one.path);
  return one.has_watch && !served_by_tree ? transport::watch_mode::one_shot : transport::watch_mode::none;
}

bool client_core::has_tree_watch(std::string_view root) const {
  const auto found = trees_.find(root);
  return found != trees_.end() && found->second.requested;
}

void client_core::on_sending_tree_watch(const std::string& root) {
  auto& tree = trees_[root];
  tree.requested = true;
  restore_watch(root, wire::opcode::get_children2);
  if (!tree.audit.started()) audit_root(root, tree);
}

void client_core::on_sending_tree_removal(const std::string& root) {
  if (const auto found = trees_.find(root); found != trees_.end()) found->second = {};
  restore_watch(root, wire::opcode::exists);
  restore_watch(root, wire::opcode::get_children2);
}

// Sets a one-shot watch of a path again, if it has one or a request in flight is setting one. `by` is `exists` for the
// data watch and `get_children2` for the child watch.
void client_core::restore_watch(const std::string& path, wire::opcode by) {
  const bool of_children = by == wire::opcode::get_children2;
  const auto set = watches_.of(path);
  bool needed = of_children ? !set.child.empty() : !set.data.empty() || !set.exist.empty();
  in_flight_.for_each([&](const std::shared_ptr<call>& one) {
    needed = needed || (one->has_watch && !one->whole_tree && one->path == path &&
                        (one->type == wire::opcode::get_children2) == of_children);
  });
  if (!needed || machine_.info().state != session_state::connected) return;
  auto one = std::make_shared<restore_watch_call>(weak_from_this(), path, by);
  one->generation = machine_.info().generation;
  queue_.add(std::move(one));
}

void client_core::on_watch_restored(const stat_call& one) {
  section held(*this);
  if (one.generation == machine_.info().generation) tell_missed(held, one);
  // The watch that was to be restored may have fired or lost its owner meanwhile.
  watches_.abandon({one.path, one.type == wire::opcode::get_children2});
  clean_up_watches_later();
}

// ---- replies to addWatch and removeWatches ----------------------------------------------------------------------------

// Returns the result of an addWatch request that the server has accepted.
errc client_core::on_tree_watched(section& held, const std::shared_ptr<call>& one) {
  auto& tree = trees_[one->path];
  tree.accepted = true;
  if (support_.events_name_root()) return errc::unimplemented;
  tree.listeners.push_back(one);
  leave_unwanted_tree(held, one->path);
  return errc::ok;
}

void client_core::on_tree_refused(section& held, const std::string& root) {
  const auto found = trees_.find(root);
  if (found == trees_.end() || !found->second.requested) return;
  if (found->second.accepted) return leave_unwanted_tree(held, root);
  if (is_asked_for(root, sets_tree_watch)) return;
  trees_.erase(found);
  restore_watch(root, wire::opcode::exists);  // the reads since addWatch have set none
}

// Drops the listeners whose owners are gone, and removes the watch from the server if none is left.
void client_core::leave_unwanted_tree(section& held, const std::string& root) {
  const auto found = trees_.find(root);
  if (found == trees_.end()) return;
  auto& tree = found->second;
  const auto gone = std::stable_partition(tree.listeners.begin(), tree.listeners.end(), [](const auto& one) {
    return !one->watch_owner || !one->watch_owner->expired();
  });
  std::move(gone, tree.listeners.end(), std::back_inserter(held.todo.dropped));
  tree.listeners.erase(gone, tree.listeners.end());
  if (!tree.listeners.empty() || !tree.accepted || is_asked_for(root, sets_tree_watch)) return;
  tree.accepted = false;
  auto one = std::make_shared<leave_tree_call>(weak_from_this(), root);
  one->generation = machine_.info().generation;
  one->connection = machine_.info().connection;
  queue_.add(std::move(one));
}

void client_core::on_tree_left(const std::string& root, std::uint64_t connection) {
  const section held(*this);
  const auto found = trees_.find(root);
  if (connection == machine_.info().connection && found != trees_.end() && !found->second.requested)
    trees_.erase(found);
}

void client_core::drop_trees(section& held) {
  for (auto& [root, tree] : trees_) {
    std::move(tree.listeners.begin(), tree.listeners.end(), std::back_inserter(held.todo.dropped));
  }
  trees_.clear();
  // On the next connection, a removal would take away the watches that are set there.
  queue_.take_if([](const call& one) { return one.whole_tree && !one.has_watch; });
}

// ---- events ---------------------------------------------------------------------------------------------------------

void client_core::tell_trees(section& held, const transport::watch_event& event) {
  if (event.type == wire::event_type::children_changed) return;
  if (const auto found = trees_.find(event.path); found != trees_.end() && found->second.requested) {
    if (!found->second.audit.note(event.type)) return end_trees(held);
    audit_root(found->first, found->second);
  }
  const auto what = event.type == wire::event_type::created   ? watch_event_type::created
                    : event.type == wire::event_type::removed ? watch_event_type::removed
                                                              : watch_event_type::data_changed;
  for (auto root = event.path; !root.empty(); root = parent_path(root)) {
    if (const auto found = trees_.find(root); found != trees_.end())
      tell_listeners(held, found->second, what, event.path);
  }
}

void client_core::tell_listeners(section& held, const tree_watch& tree, watch_event_type what, std::string_view path) {
  for (const auto& one : tree.listeners) {
    auto run = [one, what, path = std::string(path)] { one->watch({.type = what, .path = path}); };
    if (one->watch_where->push(std::move(run))) held.todo.kicks.push_back(one->watch_where);
  }
}

// The request overtakes the reads with which the listeners respond to an event, so they learn that the event was false
// before they can conclude that they have caught up. A request that is already in flight covers the event too.
void client_core::audit_root(const std::string& root, tree_watch& tree) {
  if (tree.audit_request) return;
  tree.audit_request = std::make_shared<audit_root_call>(weak_from_this(), root);
  tree.audit_request->generation = machine_.info().generation;
  queue_.add(tree.audit_request);
}

void client_core::on_root_audited(const stat_call& one) {
  section held(*this);
  const auto found = trees_.find(one.path);
  if (found == trees_.end() || found->second.audit_request.get() != &one) return;
  auto& tree = found->second;
  tree.audit_request.reset();
  if (one.code() != errc::ok && one.code() != errc::no_node) {
    tree.audit = {};
  } else if (!tree.audit.confirm(one.stat())) {
    end_trees(held);
  }
}

// The server's events do not say which znode has changed, so this client uses no recursive watches from now on.
void client_core::end_trees(section& held) {
  support_.saw_event_naming_root();
  for (auto& [root, tree] : trees_) {
    tell_listeners(held, tree, watch_event_type::closed, root);
    std::move(tree.listeners.begin(), tree.listeners.end(), std::back_inserter(held.todo.dropped));
    tree.listeners.clear();
    leave_unwanted_tree(held, root);
  }
}

}  // namespace zkr::detail

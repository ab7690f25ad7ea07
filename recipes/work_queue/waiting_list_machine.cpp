#include "recipes/work_queue/waiting_list_machine.hpp"

#include <algorithm>
#include <utility>

#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {

// The create is not retried after a lost reply. A retry could create a second entry with this prefix, and another client
// could serve that entry without this machine noticing.
void waiting_list_machine::join_waiting_list(new_entry entry, const std::function<void(const error&)>& on_rejected) {
  busy_ = is_joining_ = true;
  entry_ = std::move(entry.prefix);
  entry.guard.create(entry_, std::move(entry.data), mode(create_mode::ephemeral_sequential));
  const auto on_written = [this, on_rejected](settled<committed> results) {
    if (results) {
      entry_ = results->back().path;
      return;
    }
    forget_entry();
    on_rejected(results.error());
  };
  send_write(commit{std::move(entry.guard)}, late_copy::raise_version(entry.own_znode, entry.version), on_written,
             &waiting_list_machine::read_waiting_list);
  ask_behind(list_children{std::string(parent_path(entry_))}, next_listing());
}

void waiting_list_machine::read_waiting_list() { ask(list_children{std::string(parent_path(entry_))}, next_listing()); }

on_answer<list_children> waiting_list_machine::next_listing() {
  waiting_list_.clear();
  return [this, listing = ++listings_](settled<child_list> found) {
    if (listing == listings_) on_waiting_list(found);
  };
}

void waiting_list_machine::on_waiting_list(settled<child_list> found) {
  const std::string own(node_name(entry_));
  if (found) {
    waiting_list_ = in_waiting_order(found->names);
  } else if (!found.is(errc::no_node)) {
    // If `own` still lacks its sequence number, retry the listing, which is the only way to learn that number.
    if (own.ends_with('-')) return (void)after(pause_after_rejection, &waiting_list_machine::read_waiting_list);
    waiting_list_ = {own};
  }
  if (std::exchange(is_joining_, false)) busy_ = false;
  const auto entry =
      std::find_if(waiting_list_.begin(), waiting_list_.end(), [&](const auto& name) { return name.starts_with(own); });
  if (entry == waiting_list_.end()) return change_turn(turn::gone);
  entry_ = join_path(parent_path(entry_), *entry);
  position_ = static_cast<std::size_t>(entry - waiting_list_.begin());
  if (position_ == 0 || turn_ == turn::first) return change_turn(turn::first);
  await_turn();
  resume();
}

void waiting_list_machine::await_turn() {
  watch_entry();
  const auto ahead = join_path(parent_path(entry_), waiting_list_[position_ - 1]);
  if (std::exchange(predecessor_, ahead) == ahead) return;
  const auto is_current = [this, ahead, own = entry_] { return own == entry_ && ahead == predecessor_; };
  const auto moved = [this, is_current](watch_event_type what) {
    if (!is_current() || turn_ == turn::gone) return;
    predecessor_.clear();
    what == watch_event_type::data_changed ? on_predecessor_written() : read_waiting_list();
  };
  const auto on_read = [this, is_current, moved](settled<node> found) {
    if (found.is(errc::no_node)) return moved(watch_event_type::removed);
    if (!found && is_current()) change_turn(turn::first);
  };
  ask(read_node{ahead, true}, on_read, moved);
  restart_stall_timer(stall_timeout());
}

// The wait grows with the position, so that only one member of a stalled waiting list takes over.
duration waiting_list_machine::stall_timeout() const {
  constexpr std::size_t last_counted = 225;
  return min_stall_timeout + std::chrono::milliseconds(20 * std::min(position_, last_counted));
}

void waiting_list_machine::restart_stall_timer(duration time) {
  stop(timer_);
  timer_ = after(time, [this] {
    if (turn_ == turn::waiting) on_stall_timeout();
  });
}

void waiting_list_machine::on_stall_timeout() {
  read_waiting_list();  // Others have joined meanwhile.
  change_turn(turn::late);
}

// A transaction that serves several entries deletes them from back to front. The watch on our own entry thus fires before the
// watch on our predecessor, and the machine learns that it was served without listing the waiting list.
void waiting_list_machine::watch_entry() {
  if (std::exchange(watches_entry_, true)) return;
  ask(
      read_node{entry_, true},
      [this, own = entry_](settled<node> found) {
        if (own == entry_ && !found) change_turn(found.is(errc::no_node) ? turn::gone : turn::first);
      },
      [this, own = entry_](watch_event_type what) {
        if (own != entry_) return;
        watches_entry_ = false;
        what == watch_event_type::removed ? change_turn(turn::gone) : watch_entry();
      });
}

void waiting_list_machine::change_turn(turn next) {
  if (turn_ != turn::gone) turn_ = next;
  resume();
}

std::string waiting_list_machine::forget_entry() {
  stop(timer_);
  ++listings_;
  turn_ = turn::waiting;
  waiting_list_.clear();
  predecessor_.clear();
  is_joining_ = watches_entry_ = false;
  return std::exchange(entry_, {});
}

void waiting_list_machine::confirm_deletion(const std::string& entry) {
  if (!entry.ends_with('-')) ask(read_node{.path = entry, .is_small = true}, {});
}

}  // namespace zkr::recipes::tasks

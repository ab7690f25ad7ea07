#include "recipes/work_queue/line_machine.hpp"

#include <algorithm>
#include <utility>

#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {

// The write is not retried. A second place with this prefix could be served without its owner noticing.
void line_machine::join_line(new_place place, const std::function<void(const error&)>& on_rejected) {
  busy_ = is_joining_ = true;
  place_ = std::move(place.prefix);
  place.guard.create(place_, std::move(place.data), mode(create_mode::ephemeral_sequential));
  const auto on_written = [this, on_rejected](settled<committed> results) {
    if (results) {
      place_ = results->back().path;
      return;
    }
    forget_place();
    on_rejected(results.error());
  };
  send_write(commit{std::move(place.guard)}, late_copy::raise_version(place.own_znode, place.version), on_written,
             &line_machine::list_line);
  ask_behind(list_children{std::string(parent_path(place_))}, next_listing());
}

void line_machine::list_line() { ask(list_children{std::string(parent_path(place_))}, next_listing()); }

on_answer<list_children> line_machine::next_listing() {
  line_.clear();
  return [this, listing = ++listings_](settled<child_list> found) {
    if (listing == listings_) on_line(found);
  };
}

void line_machine::on_line(settled<child_list> found) {
  const std::string own(node_name(place_));
  if (found) {
    line_ = in_line_order(found->names);
  } else if (!found.is(errc::no_node)) {
    // Only a listing shows our sequence number.
    if (own.ends_with('-')) return (void)after(pause_after_rejection, &line_machine::list_line);
    line_ = {own};
  }
  if (std::exchange(is_joining_, false)) busy_ = false;
  const auto place = std::find_if(line_.begin(), line_.end(), [&](const auto& name) { return name.starts_with(own); });
  if (place == line_.end()) return change_turn(turn::gone);
  place_ = join_path(parent_path(place_), *place);
  position_ = static_cast<std::size_t>(place - line_.begin());
  if (position_ == 0 || turn_ == turn::first) return change_turn(turn::first);
  await_turn();
  resume();
}

void line_machine::await_turn() {
  watch_place();
  const auto ahead = join_path(parent_path(place_), line_[position_ - 1]);
  if (std::exchange(predecessor_, ahead) == ahead) return;
  const auto is_current = [this, ahead, own = place_] { return own == place_ && ahead == predecessor_; };
  const auto moved = [this, is_current](watch_event_type what) {
    if (!is_current() || turn_ == turn::gone) return;
    predecessor_.clear();
    what == watch_event_type::data_changed ? on_predecessor_written() : list_line();
  };
  const auto on_read = [this, is_current, moved](settled<node> found) {
    if (found.is(errc::no_node)) return moved(watch_event_type::removed);
    if (!found && is_current()) change_turn(turn::first);
  };
  ask(read_node{ahead, true}, on_read, moved);
  be_patient(patience());
}

// The wait grows with the position, so that only one member of a stalled line takes over.
duration line_machine::patience() const {
  constexpr std::size_t last_counted = 225;
  return least_patience + std::chrono::milliseconds(20 * std::min(position_, last_counted));
}

void line_machine::be_patient(duration time) {
  stop(timer_);
  timer_ = after(time, [this] {
    if (turn_ == turn::waiting) on_patience_over();
  });
}

void line_machine::on_patience_over() {
  list_line();  // Others have joined meanwhile.
  change_turn(turn::late);
}

// A transaction deletes places from back to front. This watch therefore fires before that of the predecessor, which saves a listing.
void line_machine::watch_place() {
  if (std::exchange(watches_place_, true)) return;
  ask(
      read_node{place_, true},
      [this, own = place_](settled<node> found) {
        if (own == place_ && !found) change_turn(found.is(errc::no_node) ? turn::gone : turn::first);
      },
      [this, own = place_](watch_event_type what) {
        if (own != place_) return;
        watches_place_ = false;
        what == watch_event_type::removed ? change_turn(turn::gone) : watch_place();
      });
}

void line_machine::change_turn(turn next) {
  if (turn_ != turn::gone) turn_ = next;
  resume();
}

std::string line_machine::forget_place() {
  stop(timer_);
  ++listings_;
  turn_ = turn::waiting;
  line_.clear();
  predecessor_.clear();
  is_joining_ = watches_place_ = false;
  return std::exchange(place_, {});
}

void line_machine::confirm_deletion(const std::string& place) {
  if (!place.ends_with('-')) ask(read_node{.path = place, .is_small = true}, {});
}

}  // namespace zkr::recipes::tasks

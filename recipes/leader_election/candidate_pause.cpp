#include <algorithm>

#include "recipes/leader_election/candidate_machine.hpp"
#include "zkrecipes/path.hpp"

// How a candidate learns of a pause, obeys it, and ends it when its limit has passed or it is resumed. PROTOCOL.md has the table.
namespace zkr::recipes {

// ---- the flag -------------------------------------------------------------------------------------------------------

/// Reads and watches the flag znode, which exists while the election is paused. A candidate must not lead during a pause, so
/// it normally lists the queue before it leads. If this read finds no flag, the watch replaces that listing: the event for a
/// new flag arrives before the event for a later deletion of the leader's znode. That order holds only on one connection,
/// because servers report deletions first after a reconnect.
void candidate_machine::read_flag() {
  needs_listing_ = true;
  ++flag_reads_;
  const auto changed = [this] {
    watches_flag_ = false;
    read_flag();
  };
  const bool sets_watch = !std::exchange(watches_flag_, true);
  ask_lasting(check_exists{join_path(path(), pause_flag), sets_watch}, &candidate_machine::on_flag,
              sets_watch ? reaction<watch_event_type>(changed) : reaction<watch_event_type>());
}

void candidate_machine::on_flag(settled<stat_t> found) {
  if (!found && !found.is(errc::no_node)) watches_flag_ = false;  // A rejected request sets no watch.
  if (--flag_reads_ != 0) return;
  if (found.is(errc::no_node)) {
    needs_listing_ = !watches_flag_;
    return follow_pause(std::nullopt);
  }
  ask_lasting(list_children{path()}, [this](settled<child_list> children) {
    if (children) follow_pause(pause_in(children->names));
    // If the pause is for our ID, we may now overtake. Our last listing may be older than the pause, so list again.
    if (pause_ && pause_->key == key_) list_if_waiting();
  });
}

// ---- the limit ------------------------------------------------------------------------------------------------------

/// Records the current pause. A candidate that has no znode yet records none, because its next listing will show the pause.
void candidate_machine::follow_pause(std::optional<pause_record> now) {
  if (!own_) now.reset();
  if (std::exchange(pause_, now) == now) return;
  stop(pause_timer_);
  is_resumed_ = false;
  if (!now) return;
  // Read our own znode for its ctime, because the reply to a create has no timestamps on ClickHouse Keeper 25.
  ask_lasting(check_exists{own_->path},
              [this, record = *now](settled<stat_t> own) { read_record(record, own ? *own : stat_t{}); });
}

/// Reads and watches the record znode of a pause. resume() writes to the record, and another pause() replaces it. This
/// function also starts a timer for the rest of the pause's time limit. If the pause began before we joined, the time already
/// used is the ctime of our znode minus the ctime of the record.
/// @param own  The stat of our znode. It is set only for the first read, which starts the timer.
void candidate_machine::read_record(const pause_record& record, std::optional<stat_t> own) {
  const auto on_read = [this, record, own](settled<node> found) {
    if (found.is(errc::no_node)) return read_flag();
    if (pause_ != record) return;
    is_resumed_ = found && found->stat.version != 0;
    end_pause_if_resumed();
    if (!own || !record.limit) return;
    const bool is_older = found && found->stat.czxid < own->czxid;
    const std::chrono::milliseconds before_us(is_older ? own->ctime - found->stat.ctime : 0);
    const auto left = *record.limit - std::clamp<std::chrono::milliseconds>(before_us, {}, *record.limit);
    pause_timer_ = after(
        left, [this, record] { end_pause(record); }, lasting::session);
  };
  ask_lasting(read_node{join_path(path(), record.name()), true}, on_read, [this, record] { read_record(record, {}); });
}

/// Ends the pause if resume() has been called, the pause is for our ID, and we are the leader. Leading proves that our
/// process is running. If our process is shutting down, we keep the pause, and the restarted process ends it.
void candidate_machine::end_pause_if_resumed() {
  if (pause_ && is_resumed_ && pause_->key == key_ && holds_grant() && !stopping_.stop_requested()) end_pause(*pause_);
}

void candidate_machine::end_pause(const pause_record& record) {
  const auto znode = join_path(path(), record.name());
  transaction writes;
  writes.remove(znode).remove(join_path(path(), pause_flag));
  const auto on_written = [this](settled<committed> done) {
    if (!done && !done.is(errc::no_node))
      report(own_error(done.error().code(), "this candidate cannot end the pause; run zkr resume --now"));
  };
  send_write(commit{std::move(writes)}, late_copy::use_new_name(znode), on_written, {}, lasting::session);
}

// ---- the turn -------------------------------------------------------------------------------------------------------

/// Called if we are first, but the election is paused for another ID. We wait until the candidate with that ID overtakes us,
/// or the pause ends.
void candidate_machine::wait_for_paused_id(const std::vector<contender>& turns, const pause_record& record) {
  const auto cannot_overtake = [&](const contender& one) { return is_old_paused_id(one.name, record); };
  if (std::ranges::any_of(turns, cannot_overtake) && is_news("old " + record.uuid)) {
    report(own_error(errc::unsupported,
                     "the paused ID runs release 0.8.0, and cannot overtake this candidate, so there is no leader; "
                     "upgrade it, or run zkr resume --now"));
  }
  if (is_in(contender_state::paused)) return;
  if (is_news(record.uuid)) {
    report(
        own_error(errc::invalid_state,
                  "the election is paused for another ID, so this candidate does not take over; zkr resume --now ends "
                  "the pause"));
  }
  watch_queue();
}

}  // namespace zkr::recipes

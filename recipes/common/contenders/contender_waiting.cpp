#include <algorithm>
#include <array>

#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"
#include "zkrecipes/path.hpp"

// How a contender waits. The nearest earlier contender that blocks it is its *predecessor*, and the one before that is
// its *second*.
//
// A znode vanishes when its contender releases the grant, stops waiting or loses its session, and a watch does not say
// which. A waiter that watched its predecessor would have to list the queue afterwards, which delays every handoff by a
// round trip. It therefore watches its second if it has one, and checks its position when that znode is gone:
//
//  - If no blocking contender is left, it takes its turn.
//  - If the predecessor is first in the queue, the waiter is *next in line*. It watches the predecessor, and takes its
//    turn as soon as that znode is deleted, without another request. New contenders only join at the back.
//  - Otherwise it watches its new second.
//
// A waiter therefore does not notice at once that its predecessor has left, as long as its second still blocks it. The
// same holds if another client deletes the waiter's own znode: it finds that out at the next check of its position or
// at a reconnect, and rejoins at the back. Only candidates and the next in line watch their own znodes.
namespace zkr::recipes {

// ---- watching -------------------------------------------------------------------------------------------------------

void contender_machine::wait_for(std::span<const std::string_view> ahead, bool predecessor_is_first) {
  const auto before = std::exchange(ahead_, contenders_ahead(ahead));
  predecessor_is_first_ = predecessor_is_first;
  // The first waiter has its lease renewed in advance, so that it can take its turn without waiting for a renewal.
  keep_warm(predecessor_is_first_);
  if (settings_.may_be_overtaken && own_watch_ == own_watch::none) watch_own_znode();
  // move_up() may already have sent a read for the znode that we now watch. In that case, we only wait for its reply.
  if (std::exchange(has_read_ahead_, false) && before.predecessor() == watched()) return go_on(contender_state::arming);
  set_watch();
}

/// Returns the read that sets a watch on a contender. It prefers getData, because `exists` leaves a useless watch on a
/// missing znode. `exists` is the fallback, because it needs no permission on older servers.
read_operation contender_machine::watch_on(std::string_view name) const {
  auto path = join_path(settings_.path, name);
  if (use_exists_) return check_exists{std::move(path), true};
  return read_node{std::move(path), true};
}

void contender_machine::set_watch() {
  ZKRECIPES_EXPECT(own_ && !watched().empty());
  enter(contender_state::arming);
  ask(watch_on(watched()), &contender_machine::on_watch_set, &contender_machine::on_watch_fired);
}

void contender_machine::on_watch_set(settled<reply_value> found) {
  has_read_ahead_ = false;
  if (!is_waiting()) return;  // Our position is not known yet, so wait_for() will send this read again.
  if (found.is(errc::no_node)) return move_up(false);  // The znode vanished before the watch was set.
  if (found.is(errc::no_auth) && !std::exchange(use_exists_, true)) return set_watch();
  if (!found && !found.is(errc::no_auth)) return leave_with(found.error());  // Since 3.8.4, exists needs READ too.
  go_on(contender_state::waiting);
  // Newer servers send no event for a znode that we may not read (CVE-2024-23944), so we poll such a znode.
  if (use_exists_) after(look_again_after, &contender_machine::set_watch);
  if (!is_next_in_line() || own_watch_ != own_watch::none) return;
  own_watch_ = own_watch::asked;
  after(watch_own_after, &contender_machine::watch_own_znode, lasting::session);
}

void contender_machine::on_watch_fired(watch_event_type change) {
  if (!is_waiting()) return;
  if (change == watch_event_type::removed) return move_up(true);
  on_watched_written();
}

/// Watches our own znode. The first waiter takes its turn without listing the queue, so only this watch tells it that another
/// client has deleted its znode. Events arrive in order, so the waiter learns of that deletion before any later release. One
/// race remains, if both happen before the watch is set. The waiter of a lock then gets the lock without a znode, and loses
/// it at the first lease renewal.
void contender_machine::watch_own_znode() {
  const bool is_needed = own_ && (settings_.may_be_overtaken || (is_waiting() && is_next_in_line()));
  own_watch_ = is_needed ? own_watch::asked : own_watch::none;
  if (!is_needed) return;
  // The reply and the event may arrive after we have rejoined with another znode.
  const auto is_current = [this, znode = own_->path] { return own_ && own_->path == znode; };
  const auto on_read = [this, is_current](settled<node> own) {
    if (!is_current()) return;
    own_watch_ = own ? own_watch::set : own_watch::none;
    if (own) return;
    // A failed read sets no watch, so we must list the queue before we take our turn.
    predecessor_is_first_ = false;
    if (own.is(errc::no_node)) list_if_waiting();
  };
  ask_lasting(read_node{own_->path, true}, on_read, [this, is_current] {
    if (!is_current()) return;
    own_watch_ = own_watch::none;
    list_if_waiting();
  });
}

/// Called when the last blocking znode is gone. Another candidate may have overtaken us by deleting our znode. Unless a
/// watch on our znode rules that out, we list the queue before we take our turn.
void contender_machine::take_turn_or_list() {
  const bool may_have_been_overtaken = settings_.may_be_overtaken && own_watch_ != own_watch::set;
  needs_listing_ || may_have_been_overtaken ? list() : on_turn();
}

// ---- moving up ------------------------------------------------------------------------------------------------------

/// Whether it is certain that the deleted znode `name` has no replacement that blocks us. A writer that downgrades replaces
/// its znode with a reader's. Contenders with other patterns may have rules that we do not know.
/// @param saw_removal Whether the watch on that znode has reported its deletion, and no write before it.
bool contender_machine::is_gone_for_good(std::string_view name, bool saw_removal) const {
  const auto is = [name](std::string_view pattern) { return parse_sequence(name, pattern).has_value(); };
  if (!is(writer_pattern)) return is(mutex_pattern) || is(latch_pattern) || is(reader_pattern);
  // A writer that downgrades replaces its znode with a reader's, which does not block us if we are a reader. Some writers
  // write to their znode before they downgrade (see announces_itself()). If such a writer's znode is deleted without a
  // write, the writer has released the lock.
  const bool is_reader = std::count(settings_.non_blocking.begin(), settings_.non_blocking.end(), reader_pattern) != 0;
  return is_reader || (saw_removal && announces_itself(name));
}

/// Whether the deletion of the watched znode makes it our turn.
bool contender_machine::is_next_in_line(bool saw_removal) const {
  return predecessor_is_first_ && !settings_.list_when_woken && is_gone_for_good(watched(), saw_removal);
}

/// Called when the watched znode is gone.
void contender_machine::move_up(bool saw_removal) {
  if (is_next_in_line(saw_removal)) return take_turn_or_list();
  if (!watches_second()) return list();
  // Pass false instead of `saw_removal`, because the watched writer may have downgraded unnoticed. A writer announces a
  // downgrade by writing to its znode, but a watch that was restored after a reconnect reports only the deletion. Only the
  // first waiter can rely on `saw_removal`, because it lists the queue at each reconnect.
  if (uses_marks_ && is_gone_for_good(watched(), false)) {
    read_mark();
  } else {
    list();
  }
  // We are probably the first waiter now, so we set the watch on the predecessor in the same round trip.
  ask_behind(watch_on(ahead_.predecessor()), &contender_machine::on_watch_set, &contender_machine::on_watch_fired);
  has_read_ahead_ = true;
  keep_warm(true);
}

// ---- release marks --------------------------------------------------------------------------------------------------
//
// The cost of a listing grows with the queue. In a long queue, a holder therefore deletes its znode in a transaction
// that also writes the znode's name into the parent's data. Waiters read this *release mark* instead of a listing. A
// holder that crashes leaves no mark, so one or two waiters have to list the queue.

void contender_machine::read_mark() {
  ZKRECIPES_EXPECT(own_.has_value());
  enter(contender_state::reading_mark);
  // Check that our znode still exists. If it is gone, list() discards the reply to the read of the parent below.
  ask(read_node{own_->path}, [this](settled<node> own) {
    if (!own) list();
  });
  ask_behind(read_node{settings_.path}, &contender_machine::on_mark);
}

/// Handles the parent's data, which may name the last holder that has released the lock (a release mark). That holder's
/// znode and all earlier ones are gone. We also know that the znode two positions ahead of us is gone, because we watched
/// it.
void contender_machine::on_mark(settled<node> parent) {
  const bool is_mark = parent && parent->data.starts_with(release_mark);
  const auto distance = is_mark ? ahead_.distance_to(std::string_view(parent->data).substr(release_mark.size())) : 0;
  // Decide whether our release will write our name into the parent's data. That write expects the parent's version that we
  // have just read, so it fails if our predecessor writes its name first. Therefore only every second holder writes. We write
  // if the name there belongs to the contender two positions ahead (`distance` 2), or to no known contender (`distance` 0).
  // We never overwrite the application's own data.
  const bool is_due = distance == 0 || distance == 2;
  mark_version_ = is_due && (is_mark || (parent && parent->data.empty())) ? parent->stat.version : any_version;
  if (distance == 0) return list();               // There is no mark, or it names no contender that we know.
  if (distance == 1) return take_turn_or_list();  // The predecessor has released too.
  wait_for(std::array{ahead_.predecessor()}, true);
}

/// Deletes our znode and writes its name into the parent's data. If that transaction fails, give_back() only deletes the znode.
void contender_machine::release_with_mark() {
  if (!was_granted() || !own_ || mark_version_ == any_version) return;
  give_back(own_->path, {settings_.path, std::string(release_mark).append(node_name(own_->path)), mark_version_});
  own_.reset();
}

}  // namespace zkr::recipes

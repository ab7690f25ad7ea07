#include "recipes/common/registration/registration_machine.hpp"

#include "zkrecipes/path.hpp"

namespace zkr::recipes {

registration_machine::registration_machine(registration_settings settings, std::shared_ptr<claim_register> claims,
                                           std::shared_ptr<node> rival)
    : settled_machine(settings.recipe, settings.path),
      settings_(std::move(settings)),
      rival_(std::move(rival)),
      node_(settings_, std::move(claims)),
      wanted_{std::move(settings_.data)} {}

// ---- events ---------------------------------------------------------------------------------------------------------

void registration_machine::begin() {
  if (settings_.data_in_session) wanted_.data = std::exchange(settings_.data_in_session, nullptr)();
  if (!is_over()) return retry();
  node_.czxid() ? examine() : settle();
}

void registration_machine::on_session_over() {
  stop_waiting();
  stage_ = stage::away;
  if (!is_over()) return lose_claim();
  if (!node_.persistent()) end();
}

/// The registration is no longer wanted, so its znode must be deleted.
void registration_machine::on_cancel() {
  node_.announce_removal();
  if (removing_) return;
  switch (stage_) {
    case stage::looking: return;  // The pending read decides what to do.
    case stage::present: return unconfirmed_ ? examine() : remove();
    case stage::pausing: return settle();
    case stage::away:
      if (node_.persistent() && (was_present_ || may_have_made_)) return;  // it is removed in the next session
      return end();
    default: return end();
  }
}

/// After a disconnect, we read the znode again before we change or delete it. A write that waited for the next connection
/// could hit another owner's znode with the same name and version.
void registration_machine::on_suspended() {
  unconfirmed_ = true;
  // Treat a data change in flight as lost now. If the machine changes its state, it is never told that the reply was lost.
  if (sent_) node_.note_lost_write(session_id());
  if (node_.czxid() && was_present_ && !is_over()) act(emit_action{.what = emit_suspended});
}

/// If the znode was deleted during the disconnect, its watch reports that.
void registration_machine::on_reconnected() {
  // Restart the wait for the other owner's session to expire. After a ZooKeeper leader election or a restart, the servers
  // give every session its full timeout again.
  if (wait_.limit > duration::zero()) restart_wait();
  if (node_.czxid() && was_present_ && !is_over()) report_present();
  // Servers that were restored from a backup may have earlier data or an earlier owner's znode, which no watch reports.
  if (stage_ != stage::present || sent_ || removing_) return;
  if (has_stored_) return settle();
  enter("present");  // The watch of the next read replaces the current one.
  on_change(watch_event_type::data_changed);
}

void registration_machine::on_told(const std::any& what) {
  if (const auto* data = std::any_cast<new_data>(&what)) {
    wanted_ = *data;
    if (stage_ == stage::present && !sent_ && !removing_) unconfirmed_ ? settle() : store();
  }
  if (stage_ != stage::judging) return;
  if (const auto* yield = std::any_cast<yield_to_rival>(&what)) {
    fail(yield->why);
  } else if (const auto* wait = std::any_cast<await_rival>(&what)) {
    if (wait->rival.czxid == rival_->stat.czxid) await(wait->rival, wait->at_most);
  } else if (const auto* dead = std::any_cast<replace_rival>(&what)) {
    if (dead->rival.czxid != rival_->stat.czxid) return;
    node_.guarded() ? make_claim(dead->rival.version) : await(dead->rival);
  }
}

// ---- creating the znode ---------------------------------------------------------------------------------------------

void registration_machine::retry() {
  made_parents_ = false;
  node_.guarded() ? look() : make_claim();
}

void registration_machine::begin_look() {
  enter("looking");
  stage_ = stage::looking;
  attempt_ = attempt::none;
  sent_.reset();
}

/// Reads the generation first. If another client registers after that read, it raises the generation, and our create
/// fails its version check.
void registration_machine::look() {
  begin_look();
  made_parents_ = false;
  if (!node_.guarded())
    return ask(read_node{path(), true}, &registration_machine::on_looked, &registration_machine::on_change);
  ask<read_operation>(read_node{settings_.generation_path}, &registration_machine::on_generation);
  read_behind();
}

void registration_machine::settle() {
  begin_look();
  made_parents_ = false;
  fence_off();
  if (node_.guarded())
    ask_behind<read_operation>(read_node{settings_.generation_path}, &registration_machine::on_generation);
  read_behind();
}

/// Sends a write to our znode. If there is a generation znode, the write checks that znode's version. We raise the version
/// after a lost reply, and so does each new registration, so a delayed copy of the write fails. Kafka's own brokers do not
/// raise the version, so a delayed copy could still change the znode of such a broker.
void registration_machine::write_znode(operation what, on_answer<operation> then) {
  auto rule =
      node_.generation()
          ? late_copy::raise_version(settings_.generation_path, node_.generation_version())
          : late_copy::accepted(
                "Curator's layout has no guard, so it can hit another client's znode, or recreate a persistent one.");
  send_write(std::move(what), std::move(rule), std::move(then),
             removing_ ? &registration_machine::examine : &registration_machine::settle);
}

void registration_machine::on_reply_lost() {
  // Record the lost write if it may change or delete the znode. An earlier data change may also still be in flight.
  if (has_stored_ || removing_) node_.note_lost_write(session_id());
  if (!removing_) begin_look();  // Other events wait until the outcome is known.
}

void registration_machine::read_behind() {
  ask_behind(read_node{path(), true}, &registration_machine::on_looked, &registration_machine::on_change);
}

void registration_machine::make_claim(std::optional<std::int32_t> replaced) {
  if (node_.guarded() && !node_.generation()) return make_parents();
  begin_look();
  if (made_parents_ && !node_.guarded())
    make_directory(parent_path(path()), {create_mode::persistent, settings_.parent_acl});
  may_have_made_ = true;
  write_znode(node_.creation(wanted_.data, session_id(), replaced), &registration_machine::on_claimed);
  read_behind();
}

void registration_machine::make_parents() {
  if (attempt_ == attempt::lacks_generation) return refused(*refusal_);
  if (std::exchange(made_parents_, true)) {
    auto why = why_missing(parent_path(path()));
    if (!why && node_.guarded()) why = why_missing(parent_path(settings_.generation_path));
    if (why) return refused(*why);
  }
  if (!node_.guarded()) return make_claim();
  begin_look();
  make_directory(parent_path(settings_.generation_path), {create_mode::persistent, settings_.parent_acl});
  make_directory(parent_path(path()), {create_mode::persistent, settings_.parent_acl});
  const auto on_created = [this](settled<created> made) {
    if (made || made.is(errc::node_exists) || made.is(errc::no_node)) return;
    attempt_ = attempt::lacks_generation;
    refusal_ = made.error();
  };
  send_write(create_node{settings_.generation_path, "0", {.acl = settings_.parent_acl}},
             late_copy::accepted("It can only recreate a deleted generation znode, as any broker would."), on_created);
  ask_behind<read_operation>(read_node{settings_.generation_path}, &registration_machine::on_generation);
  read_behind();
}

void registration_machine::on_generation(settled<reply_value> found) {
  node_.see_generation(found);
  generation_error_ = found || found.is(errc::no_node) ? std::nullopt : std::optional(found.error());
}

/// Only records the result. The read that follows the create decides what to do.
void registration_machine::on_claimed(settled<reply_value> made) {
  may_have_made_ = static_cast<bool>(made);
  if (made) {
    attempt_ = attempt::made;
    node_.on_created(*made, session_id());
  } else if (made.is(errc::node_exists) || made.is(errc::bad_version) ||
             (!made.is(errc::no_node) && node_.falls_back())) {
    attempt_ = attempt::beaten;
  } else {
    attempt_ = made.is(errc::no_node) ? attempt::lacks_parent : attempt::refused;
    refusal_ = made.error();
  }
}

void registration_machine::on_looked(settled<node> found) {
  const auto of_generation = std::exchange(generation_error_, std::nullopt);
  if (!found && !found.is(errc::no_node)) return refused(found.error());
  if (of_generation) return refused(*of_generation);
  // A delayed copy of a create can replace our znode with one that has older data.
  const bool is_gone = !found || (found->stat.ephemeral_owner == session_id() && found->stat.czxid != node_.czxid());
  if (is_gone && stage_ == stage::present) return on_change(watch_event_type::removed);
  if (!found) return on_missing();
  // Another registration of this client may be deleting the znode. The wait for that is limited, because the server may
  // reject the deletion.
  const bool would_adopt = node_.persistent() && !was_present_ && !is_over() && found->stat.ephemeral_owner == 0;
  if (would_adopt && !wait_.is_over && node_.is_being_removed(found->stat)) return await(found->stat, pause);
  if (node_.has_outdated_generation(found->stat, session_id())) return look();
  if (node_.claim(found->stat, session_id())) return take(*found);
  if (is_over()) return end();
  lose_claim();
  on_conflict(*found);
}

void registration_machine::on_change(watch_event_type change) {
  if (change == watch_event_type::removed) {
    lose_claim();
    return retry();
  }
  if (stage_ != stage::present) return look();
  ask(read_node{path(), true}, &registration_machine::on_looked, &registration_machine::on_change);
}

void registration_machine::on_missing() {
  if (is_over()) return end();
  lose_claim();
  stop_waiting();
  switch (attempt_) {
    case attempt::refused: return refused(*refusal_);
    case attempt::lacks_parent: return make_parents();
    case attempt::made:
    case attempt::beaten: return retry();
    default: return make_claim();
  }
}

// ---- another owner's znode ------------------------------------------------------------------------------------------

void registration_machine::on_conflict(const node& rival) {
  const auto owner = rival.stat.ephemeral_owner;
  if (owner == session_id() && node_.is_being_removed(rival.stat)) return await(rival.stat);
  if (owner != session_id() && node_.was_ours(owner)) {
    // The znode belongs to an earlier session of ours. Without the generation check, a delete could hit a new owner's
    // znode.
    return node_.guarded() ? make_claim(rival.stat.version) : await(rival.stat);
  }
  if (rival.stat.czxid != wait_.czxid) {
    stop_waiting();
  } else if (!wait_.is_over) {
    return await(rival.stat);
  }
  go_on("judging");
  stage_ = stage::judging;
  *rival_ = rival;
  act(emit_action{.what = emit_rival, .text = wait_.is_over ? "waited" : "", .number = owner});
}

void registration_machine::await(const stat_t& rival, duration at_most) {
  go_on("waiting");
  stage_ = stage::waiting;
  wait_.czxid = rival.czxid;
  if (at_most <= duration::zero()) return;
  wait_.limit = at_most;
  restart_wait();
}

void registration_machine::restart_wait() {
  stop(std::exchange(wait_.timer, 0));
  wait_.is_over = false;
  const auto look_again = [this] {
    wait_.is_over = true;
    // Send a write barrier before the read, to prove that the ZooKeeper leader is working. If that leader stalls, no session
    // expires, but the other servers still answer reads. A dead owner would then look alive.
    if (stage_ == stage::waiting) settle();
  };
  wait_.timer = after(wait_.limit, look_again, lasting::session);
}

void registration_machine::stop_waiting() { stop(std::exchange(wait_, {}).timer); }

// ---- our znode ------------------------------------------------------------------------------------------------------

void registration_machine::take(const node& found) {
  unconfirmed_ = false;
  stop_waiting();
  if (is_over()) {
    // A persistent znode has no owner, so delete it only if we have used it or may have created it.
    const bool ours = !node_.persistent() || was_present_ || attempt_ == attempt::made ||
                      (may_have_made_ && found.stat.mzxid == found.stat.czxid && found.data == wanted_.data);
    return ours ? remove() : end();
  }
  if (node_.persistent() && !was_present_ && attempt_ != attempt::made && found.data != wanted_.data) return adopt();
  go_on("present");
  was_present_ = true;
  reported_ = false;
  report_present();
  const bool is_exposed = node_.is_exposed_at(found.stat.version);
  // While the registration is present, it does not overwrite data that another client has written.
  const bool is_new = std::exchange(stage_, stage::present) != stage::present;
  if (is_new) stored_ = found.data;
  if (is_new && (stored_ != wanted_.data || (is_exposed && has_stored_))) return store();
  if (is_exposed && !sent_) raise_version(path(), found.stat.version, [] {});
  if (is_new) act(emit_action{.what = emit_stored, .number = wanted_.serial});
}

/// Takes over an existing persistent znode by writing our data to it. The znode counts as ours only after that write.
void registration_machine::adopt() {
  begin_look();
  has_stored_ = true;
  const auto changed = [this](settled<reply_value> stored) {
    if (stored || stored.is(errc::no_node) || stored.is(errc::bad_version) || node_.falls_back()) return look();
    fail(stored.error());
  };
  write_znode(node_.change(wanted_.data), changed);
  node_.release_claim();
}

void registration_machine::store() {
  sent_ = wanted_;
  has_stored_ = true;
  write_znode(node_.change(wanted_.data), &registration_machine::on_stored);
}

void registration_machine::on_stored(settled<reply_value> stored) {
  if (stage_ != stage::present) return;  // Another owner's znode has replaced ours.
  if (stored.is(errc::no_node) || stored.is(errc::bad_version)) return look();
  if (!stored && node_.falls_back()) return store();
  auto sent = *std::exchange(sent_, std::nullopt);
  if (stored) {
    node_.on_changed(*stored);
    stored_ = std::move(sent.data);
  } else if (sent.serial == wanted_.serial) {
    wanted_.data = stored_;  // The rejected data would be rejected in the next session too.
  }
  act(emit_action{
      .what = emit_stored, .problem = stored ? std::nullopt : std::optional(stored.error()), .number = sent.serial});
  if (sent.serial != wanted_.serial) store();
}

void registration_machine::report_present() {
  const auto generation = node_.generation();
  act(emit_action{
      .what = emit_present, .text = generation ? std::to_string(*generation) : "", .number = *node_.czxid()});
}

void registration_machine::lose_claim() {
  if (node_.czxid() && was_present_) act(emit_action{.what = emit_absent});
  node_.release_claim();
}

// ---- deleting the znode ---------------------------------------------------------------------------------------------

void registration_machine::remove() {
  enter("removing");
  node_.announce_removal();
  removing_ = true;
  const auto removed = [this](settled<reply_value> gone) {
    if (gone.is(errc::not_empty)) conclude({.what = emit_failed, .problem = gone.error()});
    if (gone || gone.is(errc::not_empty)) return end();
    gone.is(errc::no_node) || gone.is(errc::bad_version) ? examine() : back_off(gone.error());
  };
  write_znode(node_.removal(), removed);
}

void registration_machine::examine() {
  ZKRECIPES_EXPECT(node_.czxid().has_value());
  enter("examining");
  removing_ = true;
  fence_off();
  if (node_.guarded())
    ask_behind<read_operation>(check_exists{settings_.generation_path}, &registration_machine::on_generation);
  ask_behind(check_exists{path()}, [this](settled<stat_t> found) {
    if (!found && !found.is(errc::no_node)) return back_off(found.error());
    if (!found || (node_.persistent() && found->czxid != node_.czxid())) return end();
    // A newer znode of this session that no registration owns was made by a delayed copy of a create. Delete it too.
    node_.claim(*found, session_id()) ? remove() : end();
  });
}

/// Called if the server rejects a create or a read of the znode or of its generation znode.
void registration_machine::refused(const error& why) {
  if (was_present_) return back_off(why);
  blame(why);
  node_.czxid() ? remove() : end();
}

void registration_machine::back_off(const error& refusal) {
  if (!std::exchange(reported_, true)) report(refusal);
  enter("pausing");
  stage_ = stage::pausing;
  after(pause, [this] { is_over() && node_.czxid() ? examine() : settle(); });
}

}  // namespace zkr::recipes

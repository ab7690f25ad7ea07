#include "zkrecipes/recipes/settled_machine.hpp"

#include "kit/settled_write.hpp"

// The life of a settled machine. settled_machine.hpp has the contract, and docs/design/settled.md has the tables.
//
//  1. The machine is `idle` until the client has a session. It is then `running`, and each session calls begin().
//  2. end() makes it `ending`. Its state is forgotten, but it still deletes its znodes and stops its lost writes.
//  3. When those are complete, finish_event() emits the result, and the machine has `ended`.
//
// settled_requests.cpp retries requests, settled_write.cpp resolves the `_once` writes, and settled_late_copies.cpp
// carries out the rules of send_write().
namespace zkr::recipes {
namespace {

/// Points `place` to the driver's list of actions during one event. Resets the pointer even if the machine throws.
class lent_actions {
 public:
  lent_actions(actions*& place, actions& out) noexcept : place_(place) { place_ = &out; }
  lent_actions(const lent_actions&) = delete;
  lent_actions& operator=(const lent_actions&) = delete;
  ~lent_actions() { place_ = nullptr; }

 private:
  actions*& place_;
};

}  // namespace

settled_machine::settled_machine(std::string_view recipe, std::string path) : recipe_(recipe), path_(std::move(path)) {}
settled_machine::~settled_machine() = default;

// ---- events ---------------------------------------------------------------------------------------------------------

void settled_machine::on(const event& what, context& with, actions& out) {
  if (life_ == life::ended) return;
  ZKRECIPES_EXPECT(out_ == nullptr);
  with_ = &with;
  const lent_actions lent(out_, out);
  dispatch(what);
  finish_event();
}

void settled_machine::on_message(const std::any& what, context& with, actions& out) {
  if (life_ >= life::ending) return;
  with_ = &with;
  const lent_actions lent(out_, out);
  on_told(what);
  finish_event();
}

void settled_machine::dispatch(const event& what) {
  if (std::holds_alternative<reply>(what)) return take_reply(what);
  if (const auto* fired = std::get_if<watch_fired>(&what)) {
    const bool of_session = fired->type == watch_event_type::session_lost || fired->type == watch_event_type::closed;
    // The end of a session has an event of its own, and must not look like a change of the znode.
    if (!of_session) wake(fired->tag, what);
  } else if (const auto* timer = std::get_if<timer_fired>(&what)) {
    wake(timer->tag, what);
  } else if (std::holds_alternative<start>(what) && life_ == life::idle) {
    life_ = life::running;
    begin_session();
  } else if (std::holds_alternative<session_begun>(what) && life_ != life::idle && !has_session_) {
    begin_session();
  } else if (std::holds_alternative<session_over>(what) && has_session_) {
    end_session();
  } else if (std::holds_alternative<suspended>(what) && life_ == life::running) {
    on_suspended();
  } else if (std::holds_alternative<reconnected>(what) && life_ == life::running) {
    std::erase_if(awaited_, [](const auto& one) { return one.second.is_tree_watch; });
    on_reconnected();
  } else if (std::holds_alternative<grant_given>(what) && has_grant_ && !was_granted_) {
    was_granted_ = true;
    go_on("held");
    on_grant_given();
  } else if (const auto* ended = std::get_if<grant_ended>(&what)) {
    lose_grant(ended->why);
  } else if (const auto* cancelled = std::get_if<cancel>(&what)) {
    give_up(cancelled->why);
  } else if (const auto* released = std::get_if<release>(&what)) {
    released->what == release_of::exclusivity ? on_downgrade() : give_up(errc::cancelled);
  } else if (std::holds_alternative<shut_down>(what)) {
    close();
  }
}

/// Runs after every event. Finished writes are erased only here, where no write can be running its callback.
void settled_machine::finish_event() {
  writes_.remove_if([](const settled_write& one) { return one.is_done(); });
  if (life_ == life::ending) stop_unanswered_copies();
  if (life_ == life::ending && writes_.empty() && discarding_ == 0 && stopping_copies_ == 0) {
    forget(lasting::session);
    disown_creates([](const open_create& open) { return !open.may_be_in_use; });
    conclude(emit_action{.what = was_granted_ ? emit_released : emit_failed, .problem = blamed()});
    act(finish{});
    life_ = life::ended;
    go_on("ended");
  }
  with_ = nullptr;
  out_ = nullptr;
  if (life_ == life::ended) on_end();
}

// ---- sessions -------------------------------------------------------------------------------------------------------

void settled_machine::begin_session() {
  has_session_ = true;
  session_ends_ = false;
  // Checks whether each pending write was applied in the previous session. If the derived class still waits for such a
  // write, it gets the write's result. begin() is then not called, because begin() could repeat the write.
  bool answer_comes = false;
  for (auto& one : writes_) {
    answer_comes = answer_comes || one.is_awaited();
    one.look();
  }
  if (life_ == life::running && !answer_comes) begin();
}

void settled_machine::end_session() {
  if (release_is_unconfirmed()) {
    auto why = own_error(errc::ownership_lost, "the session ended before the server confirmed a release");
    // The release may have written data, such as a queue's dead letter.
    if (!has_grant_) why.set_sent(outcome::unknown);
    blame(std::move(why));
  }
  // Withdraws a grant that the caller has not received yet. If the caller has the grant, the lease keeper reports the loss.
  if (!was_granted_) drop_grant();
  has_grant_ = has_session_ = false;
  discarding_ = giving_back_ = 0;  // The servers delete the ephemeral znodes with the session.
  stopping_copies_ = 0;            // The servers apply no delayed write of a session that has ended.
  for (auto& one : writes_) one.pause();
  forget(lasting::session);
  keep_warm(false);
  if (life_ == life::running) {
    go_on("between_sessions");
    on_session_over();
  }
  // end_with_session() can run the callback of a pending transaction. It is called after on_session_over(), so that the
  // derived class already knows that the session has ended.
  for (auto& one : writes_) one.end_with_session();
  late_commit_ = late_commit::none;
  open_creates_.clear();
}

void settled_machine::on_session_over() {
  if (is_over()) end();
}

/// Called when the client can send nothing more. The machine ends at once, without cleaning up znodes or lost writes.
void settled_machine::close() {
  // A pending write to a persistent znode may have been applied, and can no longer be undone.
  for (const auto& one : writes_) has_written_ = has_written_ || !one.is_ephemeral();
  if (!was_granted_ || release_is_unconfirmed()) {
    auto why = interruption(errc::closed);
    if (was_granted_ && !has_grant_) why.set_sent(outcome::unknown);  // The release has been sent.
    blame(std::move(why));
  }
  has_grant_ = false;
  end();
  writes_.clear();
  for (auto& one : awaited_) one.second.rule = nullptr;
  discarding_ = stopping_copies_ = 0;
}

// ---- grants ---------------------------------------------------------------------------------------------------------

void settled_machine::ask_for_grant(take_grant what) {
  ZKRECIPES_EXPECT(!has_grant_ && !was_granted_);
  enter("granting");
  keep_warm(true);
  has_grant_ = true;
  act(std::move(what));
}

void settled_machine::drop_grant() {
  if (std::exchange(has_grant_, false)) act(end_grant{});
}

void settled_machine::lose_grant(const error& why) {
  if (!std::exchange(has_grant_, false)) return;
  if (was_granted_) blame(own_error(errc::ownership_lost, why.message()));
  // Records the error only if a retry with a new znode would not help. While no error is recorded, is_over() stays false, so
  // the derived class may retry.
  if (!is_retryable_loss(why)) blame(why);
  on_grant_ended();
}

void settled_machine::keep_warm(bool on) {
  if (std::exchange(warm_, on) != on) act(keep_lease_warm{on});
}

/// Whether the caller has received a grant, and the server has not yet confirmed that the grant is released.
bool settled_machine::release_is_unconfirmed() const noexcept {
  return was_granted_ && (life_ == life::running || giving_back_ != 0);
}

// ---- states, and the end --------------------------------------------------------------------------------------------

void settled_machine::enter(std::string_view state) {
  go_on(state);
  ++states_entered_;
  // forget() drops the requests of the old state, but the servers may still apply an unanswered write. keep_only_rule()
  // makes the entry of each such write survive forget(), so that its `late_copy` rule can still block the write.
  for (auto& [which, one] : awaited_) {
    if (one.rule && one.lasts == lasting::state) keep_only_rule(one);
  }
  forget(lasting::state);
  for (auto& one : writes_) one.abandon();
}

/// The caller has stopped waiting, or the holder has released the grant.
void settled_machine::give_up(errc why) {
  if (std::exchange(gave_up_, true) || life_ == life::ending) return;
  if (!was_granted_) blame(interruption(why));
  if (life_ == life::idle) return end();
  for (auto& one : writes_) one.send_no_more();
  // Ends the grant first, because on_cancel() deletes the znode, and the next holder can acquire as soon as the znode is
  // gone.
  drop_grant();
  on_cancel();
}

void settled_machine::end() {
  life_ = life::ending;
  drop_grant();
  enter("leaving");
  keep_warm(false);
}

void settled_machine::conclude(emit_action verdict) {
  if (!std::exchange(concluded_, true)) act(std::move(verdict));
}

void settled_machine::succeed(emit_action verdict) {
  ZKRECIPES_EXPECT(verdict.what > 0);
  conclude(std::move(verdict));
  end();
}

void settled_machine::blame(error why) {
  // An earlier write has lost its reply and may have been applied, so the outcome is unknown, whatever the error is.
  if (has_written_ && has_lost_write_ && !was_granted_) why.set_sent(outcome::unknown);
  if (!problem_) problem_ = std::make_unique<error>(std::move(why));
}

void settled_machine::fail(error why) {
  blame(std::move(why));
  end();
}

std::optional<error> settled_machine::blamed() const { return problem_ ? std::optional(*problem_) : std::nullopt; }

// ---- helpers --------------------------------------------------------------------------------------------------------

void settled_machine::act(action&& what) {
  ZKRECIPES_EXPECT(out_ != nullptr);
  if (out_->empty()) out_->reserve(3);  // Few events cause more actions.
  out_->push_back(std::move(what));
}

error settled_machine::own_error(errc code, std::string detail) const {
  return error(code, recipe_, path_, std::move(detail));
}

error settled_machine::interruption(errc code, std::string detail) const {
  auto why = own_error(code, std::move(detail));
  if (has_written_ && !was_granted_) why.set_sent(outcome::unknown);
  return why;
}

std::int64_t settled_machine::session_id() const noexcept {
  ZKRECIPES_EXPECT(with_ != nullptr);
  return with_->session_id;
}

std::string settled_machine::uuid() const {
  ZKRECIPES_EXPECT(with_ != nullptr);
  auto made = (*with_->make_uuid)();
  // Remembers the UUID, because create_once() and the other `_once` functions check that their write contains it.
  last_uuid_.at(made.copy(last_uuid_.data(), last_uuid_.size() - 1)) = '\0';
  return made;
}

}  // namespace zkr::recipes

#include "recipes/leader_election/handoff_machine.hpp"

#include "zkrecipes/path.hpp"

namespace zkr::recipes {

handoff_machine::handoff_machine(std::string election, handoff_request wanted, acl_list acl)
    : settled_machine("hand_off", std::move(election)), request_(std::move(wanted)), acl_(std::move(acl)) {}

void handoff_machine::begin() {
  enter("guarding");
  request_.uuid = uuid();
  create_once({handoff_guard_path(path(), request_.uuid), {}, {.mode = create_mode::ephemeral, .acl = acl_}},
              &handoff_machine::on_guard);
}

void handoff_machine::on_guard(settled<created> made) {
  if (!made) return fail(made.error());
  has_guard_ = true;
  enter("requesting");
  may_have_written();
  create_once({handoff_path(path()), request_.text(), {.mode = create_mode::ephemeral, .acl = acl_}},
              &handoff_machine::on_requested);
}

void handoff_machine::on_requested(settled<created> made) {
  if (made.is(errc::node_exists)) {
    return leave_with(own_error(errc::node_exists,
                                "another handoff is in progress; try again when it has ended, or when the session of "
                                "its requester has expired"));
  }
  if (!made) return leave_with(made.error());
  has_request_ = true;
  const auto overdue = [this] {
    overdue_ = true;
    look();
  };
  after(response_timeout, overdue, lasting::session);
  look();
}

/// The request is read last, so that it shows whether a successor that has left was the leader first.
void handoff_machine::look() {
  if (!has_request_) return;
  enter("waiting");
  const auto on_successor = [this](settled<node> found) { successor_left_ = found.is(errc::no_node); };
  ask(read_node{join_path(path(), request_.successor), true}, on_successor, &handoff_machine::look);
  ask_behind(read_node{handoff_path(path()), true}, &handoff_machine::on_request, &handoff_machine::look);
}

void handoff_machine::on_request(settled<node> found) {
  if (!found && !found.is(errc::no_node)) return leave_with(found.error());
  const auto now = found ? handoff_request::parse(found->data) : std::nullopt;
  if (!now || now->uuid != request_.uuid) {
    has_request_ = found && found->stat.ephemeral_owner == session_id() && !now;
    auto why = own_error(errc::data_inconsistency, "another client has changed or deleted the handoff request");
    why.set_sent(outcome::unknown);
    return leave_with(std::move(why));
  }
  if (now->stage == handoff_stage::leading) {
    conclude({.what = 1});
    return leave();
  }
  if (now->stage == handoff_stage::busy) {
    return leave_with(
        own_error(errc::node_exists, "another handoff is in progress, and the leader is finishing its work"));
  }
  const bool accepted = now->stage == handoff_stage::accepted;
  if (successor_left_) {
    return leave_with(own_error(errc::no_node, accepted
                                                   ? "the successor left the election after the leader had started "
                                                     "to resign; the next candidate will lead"
                                                   : "the successor left the election, so the leader stays"));
  }
  if (std::exchange(request_.stage, now->stage) != now->stage && accepted) act(emit{.what = emit_notice});
  if (!overdue_ || accepted) return;
  // The version decides between this deletion and the leader's acceptance.
  enter("withdrawing");
  remove_once(handoff_path(path()), found->stat, &handoff_machine::on_withdrawn);
}

void handoff_machine::on_withdrawn(settled<no_data> gone) {
  if (gone.is(errc::bad_version)) return look();
  if (!gone && !gone.is(errc::no_node)) return leave_with(gone.error());
  has_request_ = false;
  leave_with(
      own_error(errc::invalid_state,
                request_.stage == handoff_stage::ready || request_.leader == request_.successor
                    ? "the leader did not respond within 5 s, so it stays; it may be stopped, or lack the READ or "
                      "WRITE permission on " +
                          handoff_path(path())
                    : "the successor was not ready within 5 s, so the leader stays; the successor or a candidate "
                      "ahead of it is not responding"));
}

void handoff_machine::on_session_over() {
  has_guard_ = has_request_ = false;
  fail(interruption(errc::session_lost));
}

void handoff_machine::leave() {
  if (std::exchange(has_guard_, false)) discard(handoff_guard_path(path(), request_.uuid));
  if (std::exchange(has_request_, false)) discard(handoff_path(path()));
  end();
}

void handoff_machine::leave_with(error why) {
  blame(std::move(why));
  leave();
}

}  // namespace zkr::recipes

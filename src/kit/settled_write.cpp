#include "kit/settled_write.hpp"

#include <algorithm>
#include <set>
#include <string_view>

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

// The writes that are applied at most once. Each has a *witness*, the znode that shows whether it was applied. The
// witness of a transaction is its *marker*, the znode of its last operation.
//
//  1. attempt() sends the write. A success is final, and so is a rejection if no earlier attempt was lost.
//  2. After a lost reply, look() sends a write barrier and reads the witness.
//  3. A `judge_` function reports success if the witness shows our write, and an error if it shows another client's.
//     The outcome is unknown if other writes have hidden the evidence.
//  4. If the witness shows no write, on_missing() starts again at step 1. The lost attempt may still be applied, so a
//     rejection of the retry leads to another look.
//
// The *followers* are the reads that the machine has sent after the write with ask_behind(). They must see its effect,
// so they are sent again after each attempt and each look.
namespace zkr::recipes {
namespace {

/// The subtraction is unsigned, so that the result is correct when the version overflows.
std::uint32_t writes_between(const stat_t& before, const stat_t& now) noexcept {
  return static_cast<std::uint32_t>(now.version) - static_cast<std::uint32_t>(before.version);
}

bool ends_with_a_marker(const transaction& writes, const stat_t& seen) {
  if (writes.operations().empty()) return false;
  const auto& last = writes.operations().back();
  if (const auto* made = std::get_if<transaction::create_op>(&last)) return !is_sequential(made->options.mode);
  const auto* set = std::get_if<transaction::set_op>(&last);
  return set != nullptr && set->version == seen.version;
}

}  // namespace

std::vector<commit_trace> traces_before_marker(const transaction& writes) {
  std::vector<commit_trace> traces;
  // The operations are visited backwards, because a later operation overwrites the evidence of an earlier one.
  std::set<std::string_view> data_known;
  std::set<std::string_view> children_known;
  const auto add_data = [&](const std::string& path, const std::string& data) {
    if (data_known.insert(path).second) traces.push_back({path, false, data});
  };
  const auto add_child = [&](const std::string& path) {
    const auto parent = std::string_view(path).substr(0, std::max<std::size_t>(path.rfind('/'), 1));
    if (children_known.insert(parent).second) traces.push_back({std::string(parent), true});
  };
  const auto& all = writes.operations();
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    if (const auto* made = std::get_if<transaction::create_op>(&*one)) {
      is_sequential(made->options.mode) ? add_child(made->path) : add_data(made->path, made->data);
    } else if (const auto* set = std::get_if<transaction::set_op>(&*one)) {
      add_data(set->path, set->data);
    } else if (const auto* removed = std::get_if<transaction::remove_op>(&*one)) {
      data_known.insert(removed->path);
      children_known.insert(removed->path);
      add_child(removed->path);
    }
    if (one == all.rbegin()) traces.clear();
  }
  return traces;
}

bool is_sequential(create_mode mode) noexcept {
  return mode == create_mode::persistent_sequential || mode == create_mode::ephemeral_sequential ||
         mode == create_mode::ttl_sequential;
}

// ---- the functions that machines call -------------------------------------------------------------------------------

void settled_machine::create_once(create_node what, on_answer<create_node> then,
                                  std::optional<directory_options> parents) {
  writes_.emplace_back(*this, std::move(what), stat_t{}, std::move(then.call_), std::move(parents)).attempt();
}

void settled_machine::set_once(std::string path, std::string data, const stat_t& seen, on_answer<set_data> then) {
  set_data what{std::move(path), std::move(data), seen.version};
  writes_.emplace_back(*this, std::move(what), seen, std::move(then.call_)).attempt();
  may_have_written();
}

void settled_machine::remove_once(std::string path, const stat_t& seen, on_answer<remove_node> then) {
  may_have_written();
  writes_.emplace_back(*this, remove_node{std::move(path), seen.version}, seen, std::move(then.call_)).attempt();
}

void settled_machine::commit_once(transaction writes, on_answer<commit> then, const stat_t& seen) {
  ZKRECIPES_EXPECT(ends_with_a_marker(writes, seen));
  may_have_written();
  writes_.emplace_back(*this, commit{std::move(writes)}, seen, std::move(then.call_)).attempt();
}

// ---- the properties of the write ------------------------------------------------------------------------------------

settled_machine::settled_write::settled_write(settled_machine& of, operation what, const stat_t& seen, callback then,
                                              std::optional<directory_options> parents)
    : of_(of),
      what_(std::move(what)),
      seen_(seen),
      then_(std::move(then)),
      parents_(std::move(parents)),
      flight_(of.next_flight()),
      name_is_unique_(has_own_uuid(witness())),
      marker_data_is_unique_(is<commit>() && has_own_uuid(marker_data())) {
  if (!is_recognizable()) {
    zkr::detail::raise(of.own_error(
        errc::invalid_argument, "the write to " + witness() +
                                    " could not be told from that of another client; put the latest uuid() into it, as "
                                    "settled_machine.hpp describes"));
  }
  // `undecided` means that the machine's previous transaction failed with `no_node`, while an attempt with a lost reply may
  // still be applied. This write may be the retry of that transaction, after the machine has created the parents. It
  // therefore counts the lost attempt as its own.
  if (is<commit>() && std::exchange(of.late_commit_, late_commit::none) == late_commit::undecided) lost_attempts_ = 1;
}

const std::string& settled_machine::settled_write::witness() const {
  if (const auto* made = std::get_if<create_node>(&what_)) return made->path;
  if (const auto* set = std::get_if<set_data>(&what_)) return set->path;
  if (const auto* removed = std::get_if<remove_node>(&what_)) return removed->path;
  return std::visit([](const auto& last) -> const std::string& { return last.path; },
                    std::get<commit>(what_).writes.operations().back());
}

std::optional<create_mode> settled_machine::settled_write::creation() const {
  if (const auto* made = std::get_if<create_node>(&what_)) return made->options.mode;
  if (!is<commit>()) return std::nullopt;
  const auto* made = std::get_if<transaction::create_op>(&std::get<commit>(what_).writes.operations().back());
  return made != nullptr ? std::optional(made->options.mode) : std::nullopt;
}

const std::string& settled_machine::settled_write::marker_data() const {
  const auto& last = std::get<commit>(what_).writes.operations().back();
  const auto* made = std::get_if<transaction::create_op>(&last);
  return made != nullptr ? made->data : std::get<transaction::set_op>(last).data;
}

bool settled_machine::settled_write::has_own_uuid(const std::string& text) const {
  std::string_view uuid(of_.last_uuid_.data());
  // Only the UUID's last group of digits is compared. It has 48 random bits, and a recipe may put a flag into another group.
  uuid.remove_prefix(uuid.rfind('-') + 1);
  return !uuid.empty() && text.find(uuid) != std::string::npos;
}

bool settled_machine::settled_write::is_recognizable() const {
  if (const auto* set = std::get_if<set_data>(&what_)) return has_own_uuid(set->data);
  // A deletion needs no UUID, because it leaves nothing to read. An ephemeral znode is recognized by its owner's session
  // ID.
  if (is<remove_node>() || is_ephemeral() || name_is_unique_) return true;
  if (const auto* made = std::get_if<create_node>(&what_))
    return !is_sequential(made->options.mode) && has_own_uuid(made->data);
  return marker_data_is_unique_;
}

bool settled_machine::settled_write::is_ephemeral() const {
  const auto mode = creation();
  if (mode) return mode == create_mode::ephemeral || mode == create_mode::ephemeral_sequential;
  return seen_.ephemeral_owner == of_.session_id();
}

// ---- requests -------------------------------------------------------------------------------------------------------

template <typename Operation>
void settled_machine::settled_write::send(Operation what, on_answer<Operation> then) {
  of_.send(flight_, std::move(what), std::move(then.call_)).lasts = lasting::session;
}

/// Makes the machine ignore the pending replies to the reads that ask_behind() has sent after this write. Those replies may
/// show the state before the write. send_followers() resends the reads later. The write's own pending requests
/// (`lasting::session`) are erased, because the next attempt() or look() replaces them.
void settled_machine::settled_write::hold_back_followers() {
  for (const auto which : of_.whole_flight(flight_)) {
    auto& one = of_.awaited_.at(which);
    one.held_back = true;
    if (one.lasts == lasting::session) of_.awaited_.erase(which);
  }
}

void settled_machine::settled_write::send_followers() {
  for (const auto which : of_.whole_flight(flight_)) {
    if (of_.awaited_.at(which).held_back) of_.send_anew(which);
  }
}

void settled_machine::settled_write::attempt() {
  if (needs_parents_) of_.make_directory(parent_path(witness()), *parents_);
  const auto written = [this](machine&, const event& what) {
    on_written(settled<reply_value>(std::get<reply>(what).value));
  };
  of_.send_unrepeated(flight_, as_request(), written).lasts = lasting::session;
}

operation settled_machine::settled_write::as_request() const {
  if (const auto* set = std::get_if<set_data>(&what_)) return set_at(set->path, set->data, set->version);
  if (const auto* removed = std::get_if<remove_node>(&what_)) return remove_at(removed->path, removed->version);
  return what_;
}

void settled_machine::settled_write::look() {
  hold_back_followers();
  // The full name of a sequential znode was in the lost reply, so only a listing can find it.
  const bool by_name = is<create_node>() && is_sequential(*creation());
  const auto directory = by_name ? std::string(parent_path(witness())) : of_.path_;
  of_.send_fence(flight_, directory).lasts = lasting::session;
  if (by_name) {
    send(list_children{directory}, [this](settled<child_list> found) { on_listed(found); });
    return;
  }
  if (is<create_node>()) send(read_node{witness()}, [this](settled<node> found) { judge_create(found); });
  if (is<set_data>()) send(read_node{witness()}, [this](settled<node> found) { judge_set(found); });
  if (is<remove_node>()) send(check_exists{witness()}, [this](settled<stat_t> found) { judge_remove(found); });
  if (is<commit>()) look_at_marker();
  send_followers();
}

void settled_machine::settled_write::look_at_marker() {
  // Reads the marker znode (the znode of the transaction's last operation) to learn whether the transaction was applied. The
  // stat is enough in two cases. A marker that is created under a unique name proves it by existing. An ephemeral marker
  // that is set to empty data proves it by its version.
  const bool stat_is_enough = creation() ? name_is_unique_ : is_ephemeral() && marker_data().empty();
  if (stat_is_enough) {
    return send(check_exists{witness()}, [this](settled<stat_t> found) {
      judge_commit(found ? result<stat_t>(*found) : found.error(), nullptr);
    });
  }
  send(read_node{witness()}, [this](settled<node> found) {
    found ? judge_commit(found->stat, &found->data) : judge_commit(found.error(), nullptr);
  });
}

// ---- replies --------------------------------------------------------------------------------------------------------

void settled_machine::settled_write::on_written(settled<reply_value> written) {
  was_confirmed_ = static_cast<bool>(written);
  if (written && is<remove_node>()) return answer(reply_value());
  if (written) return answer(is<set_data>() ? stat_after_set(*written) : *written);
  auto why = written.error();
  if (classify(why) == trouble::again) return again();
  if (classify(why) == trouble::in_doubt) {
    ++lost_attempts_;
    return look();
  }
  if (why.code() == errc::no_node && parents_) {
    // The parents usually exist, so they are created only after the first `no_node`.
    const auto reason = std::exchange(needs_parents_, true) ? of_.why_missing(parent_path(witness())) : std::nullopt;
    if (!reason) return again();
    why = *reason;
  }
  if (lost_attempts_ == 0) return answer(std::move(why));
  // A lost attempt may have been applied since the outcome was last read, and may be the reason for this rejection.
  rejection_ = std::make_unique<error>(std::move(why));
  look();
}

void settled_machine::settled_write::on_listed(settled<child_list> directory) {
  if (directory.is(errc::no_node)) return on_missing();
  if (!directory) return fail_as_unknown(directory.error());
  const auto& names = directory->names;
  const auto ours = std::find_if(names.begin(), names.end(),
                                 [stem = node_name(witness())](const auto& name) { return name.starts_with(stem); });
  if (ours == names.end()) return on_missing();
  auto path = join_path(parent_path(witness()), *ours);
  // If the machine no longer waits for this create, the znode will only be deleted, so its stat is not needed.
  if (!awaited_ && is_ephemeral() && name_is_unique_) return answer(created{path, {}});
  hold_back_followers();
  send(check_exists{path}, [this, path](settled<stat_t> found) {
    if (found && !name_is_unique_ && found->ephemeral_owner != of_.session_id())
      return refuse(errc::connection_loss, outcome::unknown, "another client uses the same prefix; put uuid() into it");
    if (found) return answer(created{path, *found});
    if (is_ephemeral() && found.is(errc::no_node)) return on_missing();
    // After a failed read, the machine will not use the znode. The znode is deleted, or it would block other clients.
    if (is_ephemeral() && name_is_unique_) of_.discard(path);
    fail_as_unknown(found.error());
  });
  send_followers();
}

void settled_machine::settled_write::judge_create(settled<node> found) {
  if (found.is(errc::no_node)) return on_missing();
  if (!found) return fail_as_unknown(found.error());
  // A later write has replaced the data by which the create would be recognized.
  if (found->stat.version != 0) {
    return refuse(errc::node_exists, outcome::unknown, "the znode has been modified since it was created");
  }
  const auto owner = is_ephemeral() ? of_.session_id() : 0;
  const bool ours = found->stat.ephemeral_owner == owner && found->data == std::get<create_node>(what_).data;
  if (!ours) return refuse(errc::node_exists, outcome_if_missing());
  answer(created{witness(), found->stat});
}

void settled_machine::settled_write::judge_set(settled<node> found) {
  // Even `no_node` leaves the outcome unknown, because the write may have been applied before the znode was deleted.
  if (!found) return fail_as_unknown(found.error());
  const auto& now = found->stat;
  if (now.czxid != seen_.czxid)
    return refuse(errc::no_node, outcome::unknown, "the znode was deleted and created again");
  if (now.mzxid == seen_.mzxid) return on_missing();
  // Our write expects the version in `seen_`, so only the next write can be ours. A second write hides that write's data.
  if (writes_between(seen_, now) != 1)
    return refuse(errc::bad_version, outcome::unknown, "other clients have written to the znode in the meantime");
  if (found->data != std::get<set_data>(what_).data) return refuse(errc::bad_version, outcome::not_applied);
  answer(now);
}

void settled_machine::settled_write::judge_remove(settled<stat_t> found) {
  if (!found) return fail_as_unknown(found.error());
  // The znode that was seen is gone, but nothing shows which client has deleted it.
  if (found->czxid != seen_.czxid) return refuse(errc::no_node, outcome::unknown);
  if (found->version != seen_.version) return refuse(errc::bad_version, outcome::not_applied);
  on_missing();
}

void settled_machine::settled_write::judge_commit(const result<stat_t>& found, const std::string* data) {
  const bool creates = creation().has_value();
  if (!found && found.error().code() == errc::no_node) {
    return creates || (rejection_ && rejection_->code() == errc::no_node)
               ? on_missing()
               : refuse(errc::connection_loss, outcome::unknown, "another client deleted the marker znode");
  }
  if (!found) return fail_as_unknown(found.error());
  if (!creates && found->czxid == seen_.czxid && found->version == seen_.version) return on_missing();
  const bool written_once = creates || (found->czxid == seen_.czxid && writes_between(seen_, *found) == 1);
  const bool has_our_owner =
      is_ephemeral() ? found->ephemeral_owner == of_.session_id() : !creates || found->ephemeral_owner == 0;
  const bool has_our_data = data != nullptr ? *data == marker_data() : creates || found->data_length == 0;
  if (!written_once || !has_our_owner || !has_our_data)
    return refuse(errc::connection_loss, outcome::unknown, "another client modified the marker znode");
  // If the marker znode has no UUID, another machine of this session could have written the same data to it. In that case,
  // check_traces() verifies that the transaction's other znodes were changed at the same zxid as the marker.
  const bool is_proof = data == nullptr || name_is_unique_ || marker_data_is_unique_;
  traces_ = is_proof ? std::vector<commit_trace>() : traces_before_marker(std::get<commit>(what_).writes);
  check_traces(*found);
}

void settled_machine::settled_write::check_traces(const stat_t& marker) {
  if (traces_.empty()) {
    // The results of the other operations were in the lost reply.
    committed results(std::get<commit>(what_).writes.operations().size());
    results.back() = {witness(), marker};
    return answer(std::move(results));
  }
  hold_back_followers();
  send(read_node{traces_.back().path}, [this, marker](settled<node> found) {
    if (!found && !found.is(errc::no_node)) return fail_as_unknown(found.error());
    if (!found || !traces_.back().is_on(*found, creation() ? marker.czxid : marker.mzxid)) {
      return refuse(errc::connection_loss, outcome::unknown,
                    "another client may have written the marker znode, because " + traces_.back().path +
                        " does not show the same transaction");
    }
    traces_.pop_back();
    check_traces(marker);
  });
  send_followers();
}

// ---- the end --------------------------------------------------------------------------------------------------------

/// Called when look() has shown that no attempt has been applied so far.
void settled_machine::settled_write::on_missing() {
  if (!rejection_) return again();
  // After `bad_version`, a delayed attempt will fail too, because a version never recurs. After any other rejection, the
  // failed condition can become true again, so a delayed attempt may still be applied.
  rejection_->set_sent(rejection_->code() == errc::bad_version ? outcome::not_applied : outcome_if_missing());
  answer(*rejection_);
}

/// Returns the outcome to report for a write that has not been applied so far. It is unknown if a lost attempt may still be
/// applied. An ephemeral create is the exception, because the client deletes the znode if a lost attempt creates it.
outcome settled_machine::settled_write::outcome_if_missing() const {
  return lost_attempts_ == 0 || (is<create_node>() && is_ephemeral()) ? outcome::not_applied : outcome::unknown;
}

/// Called when the write has its result. Tells the machine and the client which lost attempts the servers may still apply.
void settled_machine::settled_write::account_for_lost_attempts(const result<reply_value>& value) {
  const bool is_open = !value && value.error().outcome() == outcome::unknown;
  const bool was_found = value && !was_confirmed_;
  if (is<commit>() && lost_attempts_ > (was_found ? 1 : 0))
    of_.late_commit_ = is_open && value.error().code() == errc::no_node ? late_commit::undecided : late_commit::decided;
  if (is<commit>() && is_open) leave_open(lost_attempts_);
  if (!creation() || !is_ephemeral()) return;
  const bool is_numbered = is_sequential(*creation());
  if (was_found && is_numbered) of_.act(emit_action{.what = emit_adopted, .text = std::get<created>(*value).path});
  // A delayed attempt may still create a znode that the machine will not use. disown() lets the client delete that znode.
  if (is_numbered || (!value && !is_open)) of_.disown(witness(), lost_attempts_);
}

/// Called when a transaction's outcome stays unknown. The caller may be using the ephemeral znodes that the transaction
/// creates. This function marks them, so that the client does not delete them unless the machine has tried to do so itself.
void settled_machine::settled_write::leave_open(int attempts) {
  if (auto* const open = of_.note_creates(0, what_)) {
    open->attempts = attempts;
    open->may_be_in_use = true;
  }
}

void settled_machine::settled_write::again() {
  if (!repeats_) return refuse(errc::cancelled, outcome_if_missing());
  hold_back_followers();
  attempt();
  send_followers();
}

void settled_machine::settled_write::refuse(errc code, outcome how, std::string detail) {
  answer(error(code, of_.recipe_, witness(), std::move(detail)).set_sent(how));
}

void settled_machine::settled_write::answer(result<reply_value> value) {
  ZKRECIPES_EXPECT(!done_);
  done_ = true;
  if (lost_attempts_ != 0) account_for_lost_attempts(value);
  if (awaited_) {
    if (then_) then_(of_, reply{0, std::move(value)});
    // Resends the reads that ask_behind() has added to this write. They may have been held back since the previous session.
    if (lost_attempts_ != 0) send_followers();
  } else if (value && is<create_node>()) {
    undo(std::get<created>(*value));
  } else if (!value && is<remove_node>() && value.error().code() != errc::no_node) {
    of_.report(value.error());
  }
}

/// Deletes a znode that the machine no longer wants, because the machine has left the state that sent the create.
void settled_machine::settled_write::undo(const created& made) {
  if (creation() == create_mode::ephemeral_sequential) return of_.discard(made.path);
  auto& removal = of_.writes_.emplace_back(of_, remove_node{made.path, made.stat.version}, made.stat, nullptr);
  removal.abandon();
  removal.attempt();
}

void settled_machine::settled_write::abandon() {
  awaited_ = false;
  send_no_more();
  // These two writes continue: a created znode must be deleted again, and a deletion must be completed.
  if (is<create_node>() || is<remove_node>()) return;
  hold_back_followers();
  if (!std::exchange(done_, true)) leave_open(lost_attempts_ + 1);
}

/// Called when the session has ended. Counts the request in flight as an attempt with a lost reply. begin_session() reads
/// its outcome in the next session, unless end_with_session() ends the write first.
void settled_machine::settled_write::pause() {
  session_has_ended_ = true;
  ++lost_attempts_;
  if (!is_ephemeral()) hold_back_followers();
}

void settled_machine::settled_write::end_with_session() {
  if (done_ || !session_has_ended_ || !is_ephemeral()) return;
  // The ephemeral znode that would show the outcome was deleted with the session. A single write therefore has no lasting
  // effect. A transaction may have changed other znodes too, so its outcome is unknown.
  if (is<commit>()) return refuse(errc::session_lost, outcome::unknown, "the session ended before the reply arrived");
  done_ = true;
}

}  // namespace zkr::recipes

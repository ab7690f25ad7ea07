#include "recipes/work_queue/head_claims.hpp"

#include <algorithm>
#include <utility>

namespace zkr::recipes::tasks {

bool head_claims::all_calls_wait() const {
  return std::all_of(waiting_.begin(), waiting_.end(), [](const auto& call) { return call->waits; });
}

// ---- reading the head and the tail

void head_claims::look(bool watch) {
  begin_step("looking");
  for (const auto& call : waiting_) call->in_flight = true;
  if (!watch && can_claim_without_look()) {
    take_from(*std::exchange(known_, std::nullopt), false);
    return check_waiting_list();
  }
  read_on_ = connection();
  if (entry_.empty()) check_waiting_list();
  const bool may_serve = !watch && turn_ != turn::waiting && !was_promoted_;
  if (may_serve && waiting_list_.empty()) read_waiting_list();
  saw_nothing_ = true;  // until a watch fires, or the replies show otherwise
  read_end(0, watch, [this](settled<node> found) { head_ = found ? result<node>(*found) : found.error(); });
  if (may_serve && needs_notes(taken_count_)) {
    ask_behind(read_node{at().workers}, [this](settled<node> found) { notes_ = found ? found->data : ""; });
  }
  read_end(1, watch, &head_claims::on_ends);
}

/// Reads the number of idle workers, and sets `is_crowded_`. The client combines this read with the adjacent reads in one
/// request.
void head_claims::check_waiting_list() {
  ask(read_node{.path = at().idle, .is_small = true}, [this](settled<node> waiting_list) {
    is_crowded_ = waiting_list && std::cmp_greater_equal(waiting_list->stat.num_children, crowd);
  });
}

/// Whether the worker can claim tasks without reading the head first. If enough tasks are ready and no other worker
/// competes, the head still has the data that this worker last wrote. A head that has retries is always read.
bool head_claims::can_claim_without_look() const {
  return known_ && !has_competitor_ && is_still_on(read_on_) && known_->first.retries.empty() &&
         known_->first.next + static_cast<std::int64_t>(std::max<std::size_t>(wanted(), 1)) <= known_->end;
}

void head_claims::read_end(std::size_t which, bool watch, const on_answer<read_node>& then) {
  read_node what{which == 0 ? at().taken : at().tasks, watch && !watches_.at(which)};
  reaction<watch_event_type> changed;
  if (what.watch) {
    watches_.at(which) = true;
    changed = [this, which] {
      watches_.at(which) = saw_nothing_ = false;
      resume();
    };
  }
  which == 0 ? ask(std::move(what), then, changed) : ask_behind(std::move(what), then, changed);
}

void head_claims::on_ends(settled<node> tail_node) {
  if (setup_->is_closed()) return fail_calls(own_error(errc::closed));
  if (!head_ || !tail_node) {
    const auto why = head_ ? tail_node.error() : head_.error();
    watches_ = {};
    is_crowded_ = false;
    leave_waiting_list();
    return why.code() == errc::no_node ? repair_queue(why.path()) : fail_calls(why);
  }
  const auto first = head::parse(head_->data);
  const auto end = tail::parse(tail_node->data);
  if (!first || !end) return fail_calls(damaged(first ? at().tasks : at().taken));
  seen_ = {*first, head_->stat.version, end->next};
  taken_count_ = static_cast<std::size_t>(head_->stat.num_children);
  if (const auto own = std::exchange(known_, std::nullopt)) has_competitor_ = own->version != seen_.version;
  warn_of_counter(at().taken, head_->stat);
  warn_of_counter(at().tasks, tail_node->stat);
  const failure_record::sighting others{taken_count_ > shared_->attended.size() - shared_->giving_up,
                                        end->next - 1 - tail_node->stat.num_children};
  if (!shared_->failures.waits_for_others(*first, others, !all_calls_wait(), now())) return take_from(seen_, false);
  ask(check_exists{at().workers},
      [this, ends = seen_](settled<stat_t> workers) { take_from(ends, workers && workers->num_children > 1); });
}

/// Warns before a directory's sequence counter overflows. The counter is the number of children ever created. The stat's
/// `cversion` counts creations and deletions, so the counter is (cversion + num_children) / 2.
void head_claims::warn_of_counter(const std::string& directory, const stat_t& stat) {
  const auto created = (static_cast<std::uint32_t>(stat.cversion) + static_cast<std::uint32_t>(stat.num_children)) / 2;
  if (created < std::uint32_t{INT32_MAX} / 10 * 9 || std::exchange(has_warned_of_counter_, true)) return;
  report(error(errc::data_inconsistency, recipe, directory,
               "the servers' counter of this znode's children has used over 90% of its range, and Apache ZooKeeper "
               "reports digest mismatches after its end; zkr doctor shows how to reset it"));
}

/// @param defers Whether to skip the retries that this worker should leave to other workers.
void head_claims::take_from(queue_ends ends, bool defers) {
  if (setup_->is_closed()) return fail_calls(own_error(errc::closed));
  choose(ends, defers);
  const bool has_claims = claim_count() != 0;
  const bool must_join = has_claims && entry_.empty() && is_crowded_ && all_calls_wait();
  const bool must_list = has_claims && ends.has_ready_task() && std::exchange(was_promoted_, false);
  if (!is_still_on(read_on_) || turn_ == turn::gone || must_join || must_list) {
    saw_nothing_ = false;
    return step_done();
  }
  has_claims ? claim(std::move(ends)) : on_nothing_ready(defers);
}

/// Plans the claims, and advances the head past them. A last attempt is claimed alone, so that a task that crashes its
/// worker does not turn the other tasks of its batch into dead letters.
void head_claims::choose(queue_ends& ends, bool defers) {
  plan_claims();
  auto most = wanted();
  const auto& record = shared_->failures;
  for (const auto& retry : std::exchange(ends.first.retries, {})) {
    const bool is_first = claim_count() == 0;
    const bool is_last_attempt = needs_last_attempt(retry, options());
    const bool may_take = !defers || !record.is_for_others(retry) || (is_first && record.may_probe(retry, now()));
    if (may_take && claim_count() < most && (is_first || !is_last_attempt)) {
      add_claim(retry);
      if (is_last_attempt) most = 1;
    } else {
      ends.first.retries.push_back(retry);
    }
  }
  while (claim_count() < most && ends.first.next < ends.end) add_claim({ends.first.next++, 0});
}

void head_claims::on_nothing_ready(bool defers) {
  constexpr duration poll_interval = std::chrono::milliseconds(250);
  waiting_list_.clear();  // It will be stale when a task arrives.
  note_room();
  // Only the first worker in the waiting list watches the head. If this worker leaves the retries to others, it has to leave
  // the list, so that the next worker sees them.
  if (defers) leave_waiting_list();
  if (defers && !std::exchange(defers_retries_, true)) {
    after(poll_interval, [this] {
      defers_retries_ = false;
      resume();
    });
  }
  std::shared_ptr<queue_call> trying;
  for (const auto& call : std::exchange(waiting_, {})) {
    call->waits || !call->in_flight || !call->has_swept ? waiting_.push_back(call) : call->done({});
    if (!call->waits && !std::exchange(call->has_swept, true)) trying = call;
  }
  if (trying) {  // Run the sweeper's steps now for a try_take(), whose process may exit before they run.
    *is_sweeping_ = true;
    sweep([is_sweeping = is_sweeping_, trying](const result<void>&) {
      *is_sweeping = false;
      trying->service->wake(*trying);
    });
  }
  step_done();
}

// ---- claiming ----

/// Sends the transaction that creates the claims and deletes this worker's entry in the waiting list `idle`. The transaction
/// fails if another worker has meanwhile assigned tasks to this worker, because an assignment deletes the entry too.
void head_claims::claim(queue_ends advanced) {
  go_on("claiming");
  saw_nothing_ = false;
  const bool may_serve = turn_ != turn::waiting && !serves_alone_;
  if (may_serve)
    assigned_ = assign_tasks(*setup_, waiting_list_, position_, advanced.first, advanced.end, claim_count());
  transaction writes;
  // The worker's znode was created before the head was read. If it still exists, the queue has not been recreated since that
  // read.
  writes.check(worker_path());
  const auto head_result = set_at(writes, at().taken, advanced.first.text(), advanced.version);
  create_claims(writes);
  const bool serves_waiters = may_serve && serve_waiters(writes);
  if (!entry_.empty()) writes.remove(entry_);
  const auto version = std::exchange(advanced.version, version_after(advanced.version));
  known_ = std::move(advanced);
  const auto on_written = [this, head_result](settled<committed> results) {
    written_ = results ? result<stat_t>(results->at(head_result).stat) : results.error();
    written_at_ = now();
    count_reply();
  };
  // After a lost reply, raise the head's version. The transaction could otherwise be applied later, and create claims that
  // this worker does not know about.
  send_write(commit{std::move(writes)},
             late_copy::raise_version(at().taken, version, transaction().check(worker_path())), on_written, [this] {
               known_.reset();
               resolve_claims();
             });
  // Read the tasks' data without waiting for the transaction's reply. For several tasks, skip that if another worker competes
  // for the head, because the transaction may then fail and waste the reads.
  read_ahead(claim_count() == 1 || !has_competitor_ ? claim_count() : 0,
             [this, serves_waiters](const error& why) { on_claim_failed(why, serves_waiters); });
}

/// Adds the writes that concern other workers. Returns false if there are none.
bool head_claims::serve_waiters(transaction& writes) const {
  const auto before = writes.operations().size();
  add_assignments(writes, *setup_, assigned_);
  if (!assigned_.empty() && needs_notes(taken_count_)) writes.set(at().workers, add_notes(assigned_, notes_));
  // The first worker in the waiting list has stalled, so delete its entry. If that worker is alive, it joins the list again.
  if (turn_ == turn::late && !waiting_list_.empty() && position_ != 0)
    writes.remove(at().idle + '/' + waiting_list_.front());
  // Write our entry just before the transaction deletes it. The next worker watches the entry, and learns from the data
  // change that it is now first, without listing the waiting list.
  if (turn_ == turn::first && assigned_.empty() && is_crowded_) writes.set(entry_, {});
  return writes.operations().size() != before;
}

void head_claims::on_claim_failed(const error& why, bool served_waiters) {
  known_.reset();
  claimed_nothing();
  waiting_list_.clear();
  if (why.code() == errc::bad_version) {
    has_competitor_ = true;
    go_on("backing_off");
    return back_off(turn_ == turn::first ? 0 : ++conflicts_);
  }
  // A write for another waiting worker may have caused the error. In that case, retry with our own claims only.
  serves_alone_ = served_waiters;
  if (why.code() != errc::no_node && !serves_alone_) return on_rejected(why);
  if (why.code() == errc::no_node && why.path() == entry_) turn_ = turn::gone;
  if (why.code() == errc::no_node && why.failed_operation() == 0U) forget_worker();  // Our znode in `workers` is gone.
  step_done();
}

// ---- events ----

void head_claims::forget_worker() {
  known_.reset();
  claim_delivery::forget_worker();
}

void head_claims::leave_waiting_list() {
  saw_nothing_ = serves_alone_ = was_promoted_ = false;
  conflicts_ = 0;
  claim_delivery::leave_waiting_list();
}

void head_claims::forget_session() {
  watches_ = {};
  defers_retries_ = false;
  claim_delivery::forget_session();
}

void head_claims::on_reconnected() {
  saw_nothing_ = false;
  claim_delivery::on_reconnected();
}

}  // namespace zkr::recipes::tasks

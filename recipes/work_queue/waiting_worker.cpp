#include "recipes/work_queue/waiting_worker.hpp"

#include <algorithm>
#include <utility>

#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {

void waiting_worker::join_idle() {
  go_on("queuing");
  kept_.service = waiting_.front()->service;  // The machine must not end before it knows the name of its entry.
  forget_head();
  expects_tasks_ = !std::exchange(saw_nothing_, false);
  entry_serial_ = next_serial();
  const auto most = most_sharing(setup_->create_bytes + setup_->remove_bytes, wanted());
  const entry_name name{std::string(node_name(worker_path())), entry_serial_,
                        shared_->failures.has_failed_latest() ? 0 : most};
  transaction guard;
  guard.check(worker_path(), worker_version());
  const auto on_not_joined = [this](const error& why) {
    if (why.failed_operation() == 0U && why.code() != errc::no_auth) return read_own_version();
    why.code() == errc::no_node ? repair_queue(at().idle) : on_rejected(why);
  };
  join_waiting_list({at().idle + '/' + name.prefix(), {}, std::move(guard), worker_path(), worker_version()},
                    on_not_joined);
}

// ---- waiting ----

/// Returns how long to wait before checking whether the waiting list has stalled. In an empty queue, the time is random and
/// grows with our position, so that all idle workers together make only a few reads per second.
duration waiting_worker::stall_timeout() const {
  if (expects_tasks_) return waiting_list_machine::stall_timeout();
  return min_stall_timeout + std::chrono::milliseconds(random_number(setup_->client) % (1000 * position_ + 1));
}

/// Reads the head and the tail, to see whether ready tasks stay unclaimed. Only the first worker in the waiting list watches
/// these znodes, and that worker may be paused or dead.
void waiting_worker::on_stall_timeout() {
  const auto first = std::make_shared<std::optional<head>>();
  ask(read_node{at().taken}, [first](settled<node> found) {
    if (found) *first = head::parse(found->data);
  });
  ask_behind(read_node{.path = at().tasks, .is_small = true}, [this, first, own = entry_](settled<node> found) {
    if (own != entry_ || turn_ != turn::waiting) return;
    const auto end = found ? tail::parse(found->data) : std::nullopt;
    on_probed(*first && end ? std::optional(queue_ends{.first = **first, .end = end->next}) : std::nullopt);
  });
}

/// Lets this worker act in place of the first waiter if a task has stayed ready since the previous read. The worker also
/// does so if the head or the tail could not be read, so that look() finds the error.
void waiting_worker::on_probed(const std::optional<queue_ends>& ends) {
  const auto was_ready = [this](const task_ref& retry) { return std::ranges::count(seen_.first.retries, retry) != 0; };
  if (!ends || ends->first.next < std::min(seen_.end, ends->end) ||
      std::ranges::any_of(ends->first.retries, was_ready)) {
    saw_nothing_ = false;
    waiting_list_.clear();  // Others have joined meanwhile.
    return change_turn(turn::late);
  }
  seen_ = *ends;
  expects_tasks_ = ends->has_ready_task();
  restart_stall_timer(expects_tasks_ ? min_stall_timeout : stall_timeout());
}

void waiting_worker::resume_waiting() {
  turn_ = turn::waiting;
  expects_tasks_ = false;
  restart_stall_timer(stall_timeout());
}

void waiting_worker::on_predecessor_written() {
  was_promoted_ = true;
  waiting_list_.clear();
  change_turn(turn::first);
}

// ---- assignments ----

void waiting_worker::collect() {
  begin_step("collecting");
  if (!needs_notes(taken_count_)) return list_assignments();
  ask(read_node{at().workers}, [this](settled<node> found) {
    auto own = found ? find_note(found->data, node_name(worker_path()), entry_serial_) : std::vector<claim_name>();
    own.empty() ? list_assignments() : on_collected(std::move(own));
  });
}

void waiting_worker::list_assignments() {
  ask(list_children{at().taken}, [this](settled<child_list> taken) {
    taken ? void(taken_count_ = taken->names.size()) : suspect_strays();
    auto own = own_names(taken);
    std::erase_if(own, [this](const claim_name& one) { return one.serial != entry_serial_; });
    on_collected(std::move(own));
  });
}

void waiting_worker::on_collected(std::vector<claim_name> own) {
  const auto entry = forget_entry();
  leave_waiting_list();
  std::sort(own.begin(), own.end(), [](const auto& a, const auto& b) { return a.task.id < b.task.id; });
  for (const auto most = setup_->is_closed() ? 0 : wanted(); own.size() > most; own.pop_back()) give_up(own.back());
  if (!own.empty()) accept(own);
  confirm_deletion(entry);
  if (!own.empty()) return;
  is_crowded_ = false;
  step_done();
}

/// Replaces this worker's assignments by claims, in one transaction. The first claim's czxid is the fencing token. If the
/// transaction is resent after a lost reply, the existence of that claim shows whether it was applied.
void waiting_worker::accept(const std::vector<claim_name>& own) {
  go_on("accepting");
  plan_claims();
  transaction writes;
  writes.check(worker_path());
  for (const auto& one : own) {
    writes.remove(at().taken + '/' + one.text());
    add_claim(one.task);
  }
  create_claims(writes);
  send_write(commit{std::move(writes)}, late_copy::use_new_name(at().taken + '/' + own.front().text()),
             [this](settled<committed> results) {
               written_ = results ? error(errc::no_node) : results.error();
               if (results) written_at_ = now();
             });
  ask_behind(read_node{.path = first_claim(), .is_small = true}, [this](settled<node> found) {
    if (found) written_ = found->stat;
    count_reply();
  });
  read_ahead(claim_count(), [this](const error& why) {
    suspect_strays();
    if (why.code() == errc::no_node) return resolve_claims();
    claimed_nothing();
    on_rejected(why);
  });
}

}  // namespace zkr::recipes::tasks

#include "recipes/work_queue/worker_line.hpp"

#include <algorithm>
#include <utility>

#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {

void worker_line::join_idle() {
  go_on("queuing");
  kept_.service = waiting_.front()->service;  // The machine must not end before it knows the name of its place.
  forget_head();
  expects_tasks_ = !std::exchange(saw_nothing_, false);
  place_serial_ = next_serial();
  const auto most = most_sharing(setup_->create_bytes + setup_->remove_bytes, wanted());
  const place_name name{std::string(node_name(worker_path())), place_serial_,
                        shared_->failures.has_failed_latest() ? 0 : most};
  transaction guard;
  guard.check(worker_path(), worker_version());
  const auto on_not_joined = [this](const error& why) {
    if (why.failed_operation() == 0U && why.code() != errc::no_auth) return read_own_version();
    why.code() == errc::no_node ? repair_queue(at().idle) : on_rejected(why);
  };
  join_line({at().idle + '/' + name.prefix(), {}, std::move(guard), worker_path(), worker_version()}, on_not_joined);
}

// ---- waiting ----

/// In an empty queue, the timeout is random and grows with the position, so a line of any length makes a few reads per
/// second.
duration worker_line::patience() const {
  if (expects_tasks_) return line_machine::patience();
  return least_patience + std::chrono::milliseconds(random_number(setup_->client) % (1000 * position_ + 1));
}

/// Reads the head and the tail. The first in line may be paused or dead, and no other worker watches them.
void worker_line::on_patience_over() {
  const auto first = std::make_shared<std::optional<head>>();
  ask(read_node{at().taken}, [first](settled<node> found) {
    if (found) *first = head::parse(found->data);
  });
  ask_behind(read_node{.path = at().tasks, .is_small = true}, [this, first, own = place_](settled<node> found) {
    if (own != place_ || turn_ != turn::waiting) return;
    const auto end = found ? tail::parse(found->data) : std::nullopt;
    on_probed(*first && end ? std::optional(queue_ends{.first = **first, .end = end->next}) : std::nullopt);
  });
}

/// The line has stalled if a task that was ready at the previous read is still ready. If `ends` could not be read, the
/// worker also takes over, and look() then finds the cause.
void worker_line::on_probed(const std::optional<queue_ends>& ends) {
  const auto was_ready = [this](const entry& retry) { return std::ranges::count(seen_.first.retries, retry) != 0; };
  if (!ends || ends->first.next < std::min(seen_.end, ends->end) ||
      std::ranges::any_of(ends->first.retries, was_ready)) {
    saw_nothing_ = false;
    line_.clear();  // Others have joined meanwhile.
    return change_turn(turn::late);
  }
  seen_ = *ends;
  expects_tasks_ = ends->has_ready_task();
  be_patient(expects_tasks_ ? least_patience : patience());
}

void worker_line::step_back() {
  turn_ = turn::waiting;
  expects_tasks_ = false;
  be_patient(patience());
}

void worker_line::on_predecessor_written() {
  is_heir_ = true;
  line_.clear();
  change_turn(turn::first);
}

// ---- assignments ----

void worker_line::collect() {
  begin_step("collecting");
  if (!needs_notes(taken_count_)) return list_assignments();
  ask(read_node{at().workers}, [this](settled<node> found) {
    auto own = found ? find_note(found->data, node_name(worker_path()), place_serial_) : std::vector<claim_name>();
    own.empty() ? list_assignments() : on_collected(std::move(own));
  });
}

void worker_line::list_assignments() {
  ask(list_children{at().taken}, [this](settled<child_list> taken) {
    taken ? void(taken_count_ = taken->names.size()) : suspect_strays();
    auto own = own_names(taken);
    std::erase_if(own, [this](const claim_name& one) { return one.serial != place_serial_; });
    on_collected(std::move(own));
  });
}

void worker_line::on_collected(std::vector<claim_name> own) {
  const auto place = forget_place();
  leave_line();
  std::sort(own.begin(), own.end(), [](const auto& a, const auto& b) { return a.task.id < b.task.id; });
  for (const auto most = setup_->is_closed() ? 0 : wanted(); own.size() > most; own.pop_back()) give_up(own.back());
  if (!own.empty()) accept(own);
  confirm_deletion(place);
  if (!own.empty()) return;
  is_crowded_ = false;
  step_done();
}

/// Replaces assignments by claims. The first claim has the token, and shows whether a retried transaction was applied.
void worker_line::accept(const std::vector<claim_name>& own) {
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

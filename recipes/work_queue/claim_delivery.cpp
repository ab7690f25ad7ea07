#include "recipes/work_queue/claim_delivery.hpp"

#include <algorithm>
#include <utility>

namespace zkr::recipes::tasks {

std::size_t claim_delivery::wanted() const {
  std::size_t all = 0;
  for (const auto& call : waiting_) all += call->abandoned ? 0 : call->most;
  return std::min(all, most_sharing(setup_->create_bytes, work_queue::max_take_batch));
}

void claim_delivery::plan_claims() {
  claims_.clear();
  assigned_.clear();
  serial_ += 2;
}

void claim_delivery::add_claim(task_ref task) {
  claims_.emplace_back().name = {{task.id, task.attempts + 1}, key(), serial_ - 1};
}

void claim_delivery::create_claims(transaction& writes) {
  kept_ = {waiting_.front()->service, keep_open(setup_->client)};
  claimers_ = waiting_;
  for (const auto& call : claimers_) ++call->claims_sent;
  written_at_ = now();
  for (const auto& one : claims_) writes.create(path_of(one), {}, mode(create_mode::persistent));
}

void claim_delivery::read_ahead(std::size_t count, std::function<void(const error&)> on_failed) {
  on_failed_ = std::move(on_failed);
  read_ahead_.assign(claims_.size(), std::nullopt);
  unread_ = count + 1;
  for (std::size_t i = 0; i < count; ++i) {
    ask_behind(read_node{at().task(claims_[i].name.task.id)}, [this, i](settled<node> found) {
      if (found) read_ahead_[i] = found->data;
      count_reply();
    });
  }
}

void claim_delivery::count_reply() {
  if (--unread_ != 0) return;
  if (written_) return read_tasks(written_->mzxid, {written_->mtime, written_at_});
  const auto why = written_.error();  // A copy, because the callback may start a step that overwrites `written_`.
  std::exchange(on_failed_, nullptr)(why);
}

void claim_delivery::claimed_nothing() {
  for (const auto& call : std::exchange(claimers_, {})) --call->claims_sent;
}

void claim_delivery::resolve_claims() {
  go_on("resolving");
  read_ahead_.assign(claims_.size(), std::nullopt);
  fence_off();
  ask_behind(check_exists{first_claim()}, [this](settled<stat_t> found) {
    if (found) return read_tasks(found->czxid, {found->ctime, written_at_});
    // Retry after any error but no_node. The claim may exist, and would otherwise never be finished or released.
    if (!found.is(errc::no_node)) return (void)after(pause_after_rejection, &claim_delivery::resolve_claims);
    claimed_nothing();
    step_done();
  });
}

void claim_delivery::read_tasks(std::int64_t token, const leader_clock& clock) {
  go_on("fetching");
  repaired_ = false;
  note_room();
  follow(assigned_);
  forget_entry();  // The transaction has deleted it.
  leave_waiting_list();
  unread_ = 0;
  auto known = std::exchange(read_ahead_, {});
  for (std::size_t i = 0; i < claims_.size(); ++i) {
    auto& one = claims_[i];
    const bool is_read = known[i].has_value();
    one = {std::move(one.name), std::move(known[i]).value_or(""), worker_path(), session_id(), token, clock, shared_};
    if (is_read) continue;
    ++unread_;
    read_task(one);
  }
  if (unread_ == 0) hand_out();
}

void claim_delivery::read_task(claim_record& one) {
  ask(read_node{at().task(one.name.task.id)}, [this, &one](settled<node> found) {
    if (found) {
      one.data = found->data;
    } else if (found.is(errc::no_node)) {  // an operator has deleted the task
      discard(path_of(one));
      one.name.task.id = 0;
    } else if (found.is(errc::overloaded)) {
      return (void)after(std::chrono::milliseconds(10), [this, &one] { read_task(one); });
    } else {
      const auto task = one.name.task;
      report(error(found.error().code(), recipe, at().task(task.id),
                   "this worker cannot read task " + std::to_string(task.id) + ", so attempt " +
                       std::to_string(task.attempts) + " has failed; check the task's ACL with zkr acl get"));
      shared_->failures.note_failure(task, now());
      end_attempt({one.name, {after_failure::retry, found.error().message()}, one.clock.ms_at(now()), worker_path()});
      one.name.task.id = 0;
    }
    if (--unread_ == 0) hand_out();
  });
}

/// Hands the claimed tasks to the waiting take() calls, oldest call first. Tasks that are left over because callers have
/// stopped waiting are put back into the queue.
void claim_delivery::hand_out() {
  std::erase_if(claims_, [](const claim_record& one) { return one.name.task.id == 0; });
  std::erase_if(waiting_, [](const auto& call) { return call->abandoned; });
  claimed_nothing();  // for the calls that get no task
  auto next = claims_.begin();
  while (next != claims_.end()) {
    const auto left = static_cast<std::size_t>(claims_.end() - next);
    if (waiting_.empty()) {
      auto& surplus = *waiting_.emplace_back(std::make_shared<queue_call>());
      surplus.service = kept_.service;
      surplus.abandoned = true;
      surplus.most = left;
    }
    const auto call = std::move(waiting_.front());
    waiting_.pop_front();
    ++call->claims_sent;
    call->granting = std::min(call->most, left);
    for (auto count = call->granting; count > 0; --count) start_claim(call, std::move(*next++), kept_.open);
  }
  step_done();
}

void claim_delivery::forget_session() {
  claimers_.clear();
  worker_registration::forget_session();
}

void claim_delivery::on_end() {
  claimers_.clear();
  worker_registration::on_end();
}

}  // namespace zkr::recipes::tasks

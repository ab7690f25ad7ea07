#include "recipes/work_queue/queue_service.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/backoff.hpp"
#include "recipes/work_queue/claim.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Sends one transaction that finishes several tasks. The machine fails if the reply is lost or the session has changed.
class shared_finish_machine final : public task_machine {
 public:
  shared_finish_machine(std::shared_ptr<const queue_setup> setup, std::int64_t session, transaction writes)
      : task_machine(std::move(setup)), session_(session), writes_(std::move(writes)) {}

 private:
  void begin() override {
    if (session_id() != session_) return on_session_over();
    enter("writing");
    may_have_written();
    // After a lost reply, each claim's own machine checks whether its claim still exists, and if so finishes the task alone.
    send_write(
        commit{std::move(writes_)},
        late_copy::accepted("It fails once any of its claims is gone, and each holder deletes its own."),
        [this](settled<committed> results) { results ? succeed() : fail(results.error()); },
        [this] { fail(interruption(errc::connection_loss)); });
  }
  void on_session_over() override { fail(interruption(errc::session_lost)); }

  const std::int64_t session_;
  transaction writes_;
};

/// Connects an inbox to its machine, and fails the calls that the machine has not collected when it ends.
class inbox_listener final : public driver::listener {
 public:
  inbox_listener(std::shared_ptr<call_inbox> inbox, const std::string& path)
      : inbox_(std::move(inbox)), why_(errc::closed, recipe, path) {}
  inbox_listener(const inbox_listener&) = delete;
  inbox_listener& operator=(const inbox_listener&) = delete;
  /// Fails the remaining calls if the machine is destroyed unfinished, as at the end of a simulation. The calls would
  /// otherwise leak, because they own the queue_service, which owns the inbox that holds them.
  ~inbox_listener() override {
    if (!is_finished_) close_inbox();
  }

  void on_begin(const std::weak_ptr<driver>& runs) override {
    const std::scoped_lock lock(inbox_->mutex);
    inbox_->receiver = runs;
  }
  void on_emit(const emit_action& /*what*/) override {}
  void on_wait_ended(const error& why) override { why_ = why; }
  void on_finish() override {
    is_finished_ = true;
    for (const auto& call : close_inbox()) call->done(why_);
  }

 private:
  queue_calls close_inbox() {
    const std::scoped_lock lock(inbox_->mutex);
    inbox_->receiver.reset();
    inbox_->running = false;
    return std::exchange(inbox_->calls, {});
  }

  const std::shared_ptr<call_inbox> inbox_;
  error why_;
  bool is_finished_ = false;
};

}  // namespace

void shared_finish::add(member one) {
  waiting_.push_back(std::move(one));
  if (!in_flight_) send();
}

void shared_finish::send() {
  in_flight_ = !waiting_.empty();
  if (!in_flight_) return;
  const auto session = waiting_.front().session_id;
  const auto most = most_sharing(2 * setup_->remove_bytes, work_queue::max_take_batch);
  transaction writes;
  std::vector<std::weak_ptr<driver>> receivers;
  while (!waiting_.empty() && waiting_.front().session_id == session && receivers.size() < most) {
    auto& next = waiting_.front();
    writes.remove(std::move(next.claim_path)).remove(setup_->at.task(next.task_id));
    receivers.push_back(std::move(next.receiver));
    waiting_.pop_front();
  }
  auto done = [self = shared_from_this(), receivers = std::move(receivers)](const result<void>& verdict) {
    auto what = shared_outcome::applied;
    if (!verdict)
      what = verdict.error().outcome() == outcome::unknown ? shared_outcome::unknown : shared_outcome::not_applied;
    self->send();
    for (const auto& weak : receivers) {
      if (const auto receiver = weak.lock()) receiver->tell(what);
    }
  };
  run_machine(setup_->client, std::make_unique<shared_finish_machine>(setup_, session, std::move(writes)),
              std::move(done), {});
}

void queue_call::put_tasks_back() {
  std::exchange(tasks, {}).clear();  // The application never received these tasks, so destroying them puts them back.
}

result<std::vector<claimed_task>> queue_call::receive_tasks() {
  const auto granted = tasks.size();
  std::vector<claimed_task> received;
  for (auto& one : std::exchange(tasks, {})) {
    if (one.link->end_handover(handover::received)) received.push_back(std::move(one.task));
  }
  if (granted != 0 && received.empty()) return error(errc::closed, recipe, service->setup()->options.path);
  return received;
}

// ---- the service ----

void queue_service::submit(const std::shared_ptr<queue_call>& call) {
  const auto& path = setup_->options.path;
  if (setup_->is_closed()) return call->done(error(errc::closed, recipe, path));
  const auto& inbox = call->takes() ? takes_ : puts_;
  bool was_running = false;
  {
    const std::scoped_lock lock(inbox->mutex);
    inbox->calls.push_back(call);
    was_running = std::exchange(inbox->running, true);
  }
  if (was_running) return wake(*call);
  driver::run(setup_->client, call->takes() ? make_worker(setup_, inbox) : make_producer(setup_, inbox),
              std::make_shared<inbox_listener>(inbox, path), {.stop = stop_.get_token()});
}

void queue_service::wake(const queue_call& call) {
  auto& inbox = call.takes() ? *takes_ : *puts_;
  std::unique_lock lock(inbox.mutex);
  const auto receiver = inbox.receiver.lock();
  lock.unlock();
  if (receiver) receiver->tell({});  // otherwise the machine has yet to start, and collects the calls then
}

// ---- its machines ----

void serving_machine::begin() {
  enter("serving");
  in_session_ = true;
  step_done();
}

void serving_machine::on_session_over() {
  in_session_ = repaired_ = false;
  forget_session();
}

void serving_machine::resume() {
  {
    const std::scoped_lock lock(inbox_->mutex);
    std::move(inbox_->calls.begin(), inbox_->calls.end(), std::back_inserter(waiting_));
    inbox_->calls.clear();
  }
  const auto is_abandoned = [](const auto& call) { return call->abandoned; };
  while (!waiting_.empty() && is_abandoned(waiting_.front())) waiting_.pop_front();
  if (!in_session_ || busy_) return;
  std::erase_if(waiting_, is_abandoned);
  serve();
}

void serving_machine::step_done() {
  busy_ = false;
  resume();
}

void serving_machine::unbatch() {
  waiting_.insert(waiting_.begin(), batch_.begin(), batch_.end());
  batch_.clear();
}

void serving_machine::fail_calls(const error& why) {
  unbatch();
  for (const auto& call : std::exchange(waiting_, {})) call->done(why);
  repaired_ = false;
  step_done();
}

void serving_machine::repair(const std::string& missing) {
  if (std::exchange(repaired_, true)) return fail_calls(damaged(missing));
  busy_ = true;
  create_layout([this](const std::optional<error>& problem) { problem ? fail_calls(*problem) : step_done(); });
}

void serving_machine::back_off(int conflicts) {
  if (conflicts < 2) return step_done();
  const auto pause =
      zkr::detail::random_backoff(setup_->client, std::chrono::microseconds(250), std::min(conflicts, 10));
  after(pause, [this] { step_done(); });
}

void serving_machine::on_end() {
  unbatch();
  // The listener fails these calls, because it knows why the machine has ended.
  const std::scoped_lock lock(inbox_->mutex);
  inbox_->calls.insert(inbox_->calls.begin(), waiting_.begin(), waiting_.end());
  waiting_.clear();
}

}  // namespace zkr::recipes::tasks

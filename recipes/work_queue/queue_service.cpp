#include "recipes/work_queue/queue_service.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/backoff.hpp"
#include "recipes/work_queue/claim.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Connects an inbox to its machine, and fails the calls that the machine has not collected when it ends.
class inbox_listener final : public driver::listener {
 public:
  inbox_listener(std::shared_ptr<call_inbox> inbox, const std::string& path)
      : inbox_(std::move(inbox)), why_(errc::closed, recipe, path) {}
  inbox_listener(const inbox_listener&) = delete;
  inbox_listener& operator=(const inbox_listener&) = delete;
  /// A simulation that ends drops its machines unfinished. The calls own their service, and so their inbox.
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

void queue_call::put_tasks_back() {
  std::exchange(tasks, {}).clear();  // they were never received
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

#include <utility>

#include "recipes/work_queue/waiting_worker.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Chooses a worker's next step. Each task that the worker claims is then held by a separate machine.
class worker_machine final : public waiting_worker {
 public:
  worker_machine(std::shared_ptr<const queue_setup> setup, std::shared_ptr<call_inbox> inbox)
      : waiting_worker(std::move(setup), std::move(inbox)) {}
  [[nodiscard]] bool seeks_grant() const noexcept final { return true; }

 private:
  void serve() override {
    if (prepare()) return;
    if (!waiting_list_.empty()) is_crowded_ = waiting_list_.size() >= crowd;
    if (waiting_.empty()) {
      go_on("resting");
      leave_waiting_list();
    } else if (turn_ == turn::gone) {
      collect();
    } else if (!all_calls_wait()) {
      is_sweeping() ? go_on("trying") : look(false);
    } else if (defers_retries()) {
      go_on("deferring");
    } else if (entry_.empty()) {
      should_join_waiting_list() ? join_idle() : look(false);
    } else {
      serve_as_waiter();
    }
  }

  void serve_as_waiter() {
    repaired_ = false;
    if (turn_ == turn::late && saw_nothing_) resume_waiting();
    if (turn_ == turn::waiting) return go_on("waiting");
    keep_warm(turn_ == turn::first);
    if (!saw_nothing_) return look(false);
    watch_entry();
    watches_ends() ? go_on("watching") : look(true);
  }
};

}  // namespace

std::unique_ptr<settled_machine> make_worker(std::shared_ptr<const queue_setup> setup,
                                             std::shared_ptr<call_inbox> inbox) {
  return std::make_unique<worker_machine>(std::move(setup), std::move(inbox));
}

}  // namespace zkr::recipes::tasks

#include <utility>

#include "recipes/work_queue/worker_line.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Chooses a worker's next step. Each claim then has a machine of its own.
class worker_machine final : public worker_line {
 public:
  worker_machine(std::shared_ptr<const queue_setup> setup, std::shared_ptr<call_inbox> inbox)
      : worker_line(std::move(setup), std::move(inbox)) {}
  [[nodiscard]] bool seeks_grant() const noexcept final { return true; }

 private:
  void serve() override {
    if (prepare()) return;
    if (!line_.empty()) is_crowded_ = line_.size() >= crowd;
    if (waiting_.empty()) {
      go_on("resting");
      leave_line();
    } else if (turn_ == turn::gone) {
      collect();
    } else if (!all_wait()) {
      is_sweeping() ? go_on("trying") : look(false);
    } else if (defers_retries()) {
      go_on("deferring");
    } else if (place_.empty()) {
      should_join_line() ? join_idle() : look(false);
    } else {
      serve_in_line();
    }
  }

  void serve_in_line() {
    repaired_ = false;
    if (turn_ == turn::late && saw_nothing_) step_back();
    if (turn_ == turn::waiting) return go_on("waiting");
    keep_warm(turn_ == turn::first);
    if (!saw_nothing_) return look(false);
    watch_place();
    watches_ends() ? go_on("watching") : look(true);
  }
};

}  // namespace

std::unique_ptr<settled_machine> make_worker(std::shared_ptr<const queue_setup> setup,
                                             std::shared_ptr<call_inbox> inbox) {
  return std::make_unique<worker_machine>(std::move(setup), std::move(inbox));
}

}  // namespace zkr::recipes::tasks

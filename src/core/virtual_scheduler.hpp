#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "core/timer_queue.hpp"

namespace zkr::detail {

/// The owner of scheduled work, such as a simulated process that can be paused. The scheduler passes work that is due to
/// run(), which decides whether and when the work runs.
struct work_owner {
  virtual ~work_owner() = default;
  virtual void run(unique_function<void()>& work) = 0;

 protected:
  work_owner() = default;
  work_owner(const work_owner&) = default;
  work_owner& operator=(const work_owner&) = default;
};

/// The scheduler of simulations. Time does not advance while work runs, and then jumps to the next work. It
/// is not thread-safe.
class virtual_scheduler final : public scheduler {
 public:
  explicit virtual_scheduler(time_point start = time_point(std::chrono::hours(1))) : now_(start) {}

  [[nodiscard]] time_point now() const noexcept override { return now_; }
  timer schedule(time_point at, unique_function<void()> work) override { return schedule(at, std::move(work), {}); }
  timer schedule(time_point at, unique_function<void()> work, std::shared_ptr<work_owner> of) {
    return queue_.add(std::max(at, now_), {std::move(work), std::move(of)});
  }
  bool cancel(timer which) noexcept override { return static_cast<bool>(queue_.take(which)); }
  /// Simulates a cancel() that comes just after the timer has fired. The work still runs, after `delay`.
  void cancel_late(timer which, duration delay) {
    if (auto work = queue_.take(which)) queue_.add(now_ + delay, std::move(work));
  }
  void post(unique_function<void()> work) override { (void)schedule(now_, std::move(work), {}); }
  void post(unique_function<void()> work, std::shared_ptr<work_owner> of) {
    (void)schedule(now_, std::move(work), std::move(of));
  }

  /// Advances the time to the next work and runs it. Returns false if no work is due by `limit`.
  bool run_one(time_point limit = no_deadline) {
    const auto next = queue_.next();
    if (!next || *next > limit) return false;
    now_ = *next;
    if (auto work = queue_.pop_due(now_)) work();
    return true;
  }
  /// Runs all work that is due by `limit`, and advances the time to `limit`.
  void run_until(time_point limit) {
    while (run_one(limit)) {
    }
    now_ = std::max(now_, limit);
  }
  void run_for(duration span) { run_until(now_ + span); }
  /// Drops all work, including work that the destructors of dropped work add.
  void drop_all() {
    while (queue_.pop_due(no_deadline)) {
    }
  }

 private:
  struct task {
    unique_function<void()> work = {};
    std::shared_ptr<work_owner> owner = {};

    explicit operator bool() const noexcept { return static_cast<bool>(work); }
    void operator()() {
      if (owner) {
        owner->run(work);
      } else {
        work();
      }
    }
  };

  time_point now_;
  timer_queue<task> queue_;
};

}  // namespace zkr::detail

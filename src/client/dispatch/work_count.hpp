#pragma once

#include <condition_variable>
#include <mutex>
#include <utility>

#include "zkrecipes/clock.hpp"
#include "zkrecipes/expect.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr::detail {

/// Counts what one client still has to do on the library's threads. Work that causes other work is counted until that other
/// work has been counted, so a count of zero means that nothing more will happen. All members are thread-safe.
class work_count {
 public:
  struct counts {
    int tasks = 0;       ///< The strands that have work, and the tasks that the dispatcher has posted to the scheduler.
    int loss_tasks = 0;  ///< The tasks on the loss thread, which fire the tokens of grants.
    int transports = 0;  ///< The transports that are closing.
  };
  using kind = int counts::*;

  void add(kind which) {
    const std::scoped_lock lock(mutex_);
    ++(now_.*which);
  }
  /// The caller must hold no lock, because this may call the function of after_last_task().
  void finish(kind which) {
    std::unique_lock lock(mutex_);
    ZKRECIPES_EXPECT(now_.*which > 0);
    if (then_ && which != &counts::transports && now_.tasks + now_.loss_tasks == 1) {
      auto then = std::exchange(then_, nullptr);
      lock.unlock();
      then();
      then = nullptr;
      lock.lock();
    }
    --(now_.*which);
    changed_.notify_all();
  }
  /// Calls `then` when the last task of either kind finishes. The caller must be such a task.
  void after_last_task(unique_function<void()> then) {
    const std::scoped_lock lock(mutex_);
    then_ = std::move(then);
  }
  /// Waits until the counts satisfy `is_enough`. Returns false if the deadline comes first.
  template <typename Condition>
  [[nodiscard]] bool await(time_point deadline, Condition is_enough) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, deadline - boot_clock::now(), [&] { return is_enough(now_); });
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  counts now_;  // guarded by mutex_, as is then_
  unique_function<void()> then_;
};

}  // namespace zkr::detail

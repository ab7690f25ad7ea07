#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include "zkrecipes/clock.hpp"
#include "zkrecipes/executor.hpp"

namespace zkr::detail {

/// Runs work one piece at a time, in the order in which it was pushed, on an executor that may be concurrent.
///
/// push() calls nothing, so it may be called under a lock; whoever pushed calls kick() later, without one. Where the
/// executor drops what it was given, the work that waits is dropped too, and with it all that it holds.
class strand : public std::enable_shared_from_this<strand> {
 public:
  using report = std::function<void(std::string_view what)>;

  /// @param where         kept alive until the last piece of work is done, which may outlive the client that made it.
  /// @param on_exception  told of exceptions that leave the work.
  /// @param needs         kept alive until the strand is detached and idle.
  strand(std::shared_ptr<executor> where, report on_exception, std::shared_ptr<void> needs = nullptr)
      : where_(std::move(where)), on_exception_(std::move(on_exception)), needs_(std::move(needs)) {}

  /// @return true where kick() is needed.
  [[nodiscard]] bool push(unique_function<void()> work);
  void kick();
  /// Both at once.
  void run(unique_function<void()> work) {
    if (push(std::move(work))) kick();
  }

  /// Returns true if this thread is running the strand's work.
  [[nodiscard]] bool runs_here() const noexcept;
  /// Returns the executor of the innermost strand whose work this thread is running, or null.
  [[nodiscard]] static const executor* executor_here() noexcept;
  /// Returns how much work was pushed so far.
  [[nodiscard]] std::uint64_t pushed();
  /// Waits until no work is left. Returns false if the deadline comes first.
  [[nodiscard]] bool await_idle(time_point deadline);
  /// Stops using the executor. A task that the executor already has runs all the work that waits by then. Without such a
  /// task, kick() runs the work itself. Returns false if a call of the executor is still running at the deadline.
  [[nodiscard]] bool detach(time_point deadline);

 private:
  class visit;
  struct frame;
  void run_batch();
  [[nodiscard]] bool hand_to_executor();
  void drain();
  void drop();

  static constexpr std::size_t most_room_kept = 1024;  // pieces of work; more is given back after a flood
  const std::shared_ptr<executor> where_;
  const report on_exception_;
  std::atomic<bool> detached_ = false;
  std::atomic<int> kicking_ = 0;  // threads that may be calling the executor
  std::mutex mutex_;
  std::condition_variable idle_;
  std::shared_ptr<void> needs_;                   // guarded by mutex_
  std::uint64_t pushed_ = 0;                      // guarded by mutex_
  std::vector<unique_function<void()>> waiting_;  // guarded by mutex_
  bool active_ = false;                           // guarded by mutex_: a drain() is scheduled or running
  std::vector<unique_function<void()>> running_;  // of the drain() alone; a member, to keep its room for the next one
};

}  // namespace zkr::detail

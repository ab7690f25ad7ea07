#pragma once

#include <memory>
#include <string_view>

#include "zkrecipes/executor.hpp"
#include "zkrecipes/scheduler.hpp"

namespace zkr::detail {

/// A thread pool for code that may block. It has one thread, and adds more only while all threads are busy and queued
/// work is not starting. Idle threads exit after a while, except for the last. Work starts in FIFO order.
///
/// The destructor runs the queued work and joins the threads, so never destroy the pool from one of them. In a forked
/// child, the pool drops all work and must not be destroyed.
class dispatch_threads final : public executor {
 public:
  /// @param clock  Runs the check for stalled work. It must outlive the pool.
  /// @param begin  Is called at the start of every thread.
  dispatch_threads(scheduler& clock, std::string_view thread_name, void (*begin)());
  ~dispatch_threads() override;
  dispatch_threads(const dispatch_threads&) = delete;
  dispatch_threads& operator=(const dispatch_threads&) = delete;

  void execute(unique_function<void()> work) override;
  /// Joins the threads before the destructor would.
  void end();
  [[nodiscard]] bool on_thread() const noexcept;
  [[nodiscard]] std::size_t count() const;

 private:
  class pool;
  const std::shared_ptr<pool> pool_;
};

}  // namespace zkr::detail

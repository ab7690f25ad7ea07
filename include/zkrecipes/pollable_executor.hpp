#pragma once

/// @file
/// An executor for programs that have their own event loop.
///
/// See docs/client/process.md.

#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "zkrecipes/executor.hpp"
#include "zkrecipes/result.hpp"

namespace zkr {

/// An executor with a file descriptor that `epoll`, libuv or Qt can wait on. Pass it as client_options::callback_executor,
/// and call run_pending() whenever descriptor() is readable.
///
/// In a forked child, the executor starts empty, and has a new descriptor with the same number. Add it to a new `epoll` set.
///
/// @par Thread safety
/// All member functions are thread-safe.
class pollable_executor final : public executor {
 public:
  /// Creates an executor.
  ///
  /// @par Errors
  /// `io_error`: the process has no file descriptors left.
  [[nodiscard]] static result<std::unique_ptr<pollable_executor>> create();
  pollable_executor(const pollable_executor&) = delete;
  pollable_executor& operator=(const pollable_executor&) = delete;
  /// Destroys the waiting handlers without calling them, and closes the descriptor.
  ~pollable_executor() override;

  /// Returns the descriptor, which is readable while work waits. Do not read from it or close it.
  [[nodiscard]] int descriptor() const noexcept;
  /// Runs the work that is waiting, and returns the number of tasks. Work that arrives meanwhile makes the descriptor
  /// readable again, so both level-triggered and edge-triggered loops work.
  std::size_t run_pending() noexcept;
  /// Queues `work`, which must not throw, for run_pending().
  void execute(unique_function<void()> work) override;

 private:
  struct state;

  pollable_executor();

  const std::unique_ptr<state> state_;
};

}  // namespace zkr

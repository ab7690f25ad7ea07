#pragma once

#include <memory>
#include <vector>

#include "zkrecipes/executor.hpp"
#include "zkrecipes/runtime.hpp"

namespace zkr::detail {

/// Defers the clients' internal work on this thread until the end of the scope, so that no other thread has to wake up
/// for it. Use it only where no lock is held. If scopes are nested, the outermost one runs the work.
class deferred_work {
 public:
  deferred_work() noexcept;
  ~deferred_work();
  deferred_work(const deferred_work&) = delete;
  deferred_work& operator=(const deferred_work&) = delete;

  [[nodiscard]] static bool is_here() noexcept { return of_this_thread() != nullptr; }

 private:
  friend class inner_executor;
  struct waiting {
    std::shared_ptr<runtime> threads;
    unique_function<void()> work;
  };

  static deferred_work*& of_this_thread() noexcept;

  const bool outer_;
  std::vector<waiting> all_;
};

/// Runs a client's internal work at the end of the current deferred_work scope, or else on the scheduler.
class inner_executor final : public executor {
 public:
  explicit inner_executor(std::shared_ptr<runtime> threads) : threads_(std::move(threads)) {}
  void execute(unique_function<void()> work) override;

 private:
  const std::shared_ptr<runtime> threads_;
};

}  // namespace zkr::detail

#pragma once

#include <memory>
#include <vector>

#include "zkrecipes/executor.hpp"
#include "zkrecipes/runtime.hpp"

namespace zkr::detail {

/// While it lives, what clients have to do between their calls waits on this thread, and is done at its end: no other thread
/// has to wake up for it. For places without any lock. Of two, one in the other, the outer one does the work.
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

/// Where clients do what is to be done between their calls: see deferred_work, or else on the scheduler.
class inner_executor final : public executor {
 public:
  explicit inner_executor(std::shared_ptr<runtime> threads) : threads_(std::move(threads)) {}
  void execute(unique_function<void()> work) override;

 private:
  const std::shared_ptr<runtime> threads_;
};

}  // namespace zkr::detail

#pragma once

#include <atomic>

#include "core/thread.hpp"

namespace zkr::detail {

/// One T per process. A forked child starts with a new T, because a lock in its parent's T may be held by a thread that
/// the child does not have. The T is never destroyed, because threads may use it while the process exits.
template <typename T>
class per_process {
 public:
  [[nodiscard]] T& get() {
    auto* newest = newest_.load(std::memory_order_acquire);
    if (newest != nullptr && newest->process == process_number()) return newest->value;
    auto* const fresh = new entry{process_number(), newest, {}};
    if (newest_.compare_exchange_strong(newest, fresh)) return fresh->value;
    delete fresh;  // another thread was faster
    return newest->value;
  }

 private:
  struct entry {
    const unsigned process;
    entry* const parents;  ///< Keeps the parent's entry reachable, so that leak checkers do not report it.
    T value;
  };
  std::atomic<entry*> newest_ = nullptr;
};

/// A value for a thread_local variable that is reset to `T()` in a forked child.
template <typename T>
class per_thread {
 public:
  [[nodiscard]] T& get() noexcept {
    if (const auto now = process_number(); now != process_) {
      process_ = now;
      value_ = T();
    }
    return value_;
  }

 private:
  unsigned process_ = 0;  // a constant, so that no initializer has to run before the first use
  T value_{};
};

}  // namespace zkr::detail

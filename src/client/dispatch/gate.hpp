#pragma once

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <climits>
#include <cstdint>
#include <ctime>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// A one-shot latch. Hold it in a shared_ptr, because open() may still be running when a wait has returned.
///
/// Every blocking call waits on a gate. That costs one system call in the waiting thread, and one in the thread that
/// opens the gate. A condition variable would cost a third, to reacquire its mutex.
class gate {
 public:
  void open() noexcept {
    if (state_.exchange(opened) == waited_for) ask_kernel(FUTEX_WAKE_PRIVATE, INT_MAX, nullptr);
  }
  void wait() noexcept { (void)wait_until(no_deadline); }
  /// Returns false on timeout. Only the wait for a session's close uses a timeout here.
  bool wait_for(duration longest) noexcept { return wait_until(deadline_after(boot_clock::now(), longest)); }

 private:
  static constexpr std::uint32_t shut = 0;
  static constexpr std::uint32_t waited_for = 1;
  static constexpr std::uint32_t opened = 2;

  bool wait_until(time_point deadline) noexcept {
    auto before = shut;
    state_.compare_exchange_strong(before, waited_for);
    while (state_ != opened) {
      timespec left{};
      if (deadline != no_deadline) {
        const auto rest = deadline - boot_clock::now();
        if (rest <= duration::zero()) return false;
        const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(rest);
        left.tv_sec = seconds.count();
        left.tv_nsec = (rest - seconds).count();
      }
      ask_kernel(FUTEX_WAIT_PRIVATE, waited_for, deadline != no_deadline ? &left : nullptr);
    }
    return true;
  }
  void ask_kernel(int what, std::uint32_t value, const timespec* timeout) noexcept {
    (void)::syscall(SYS_futex, &state_, what, value, timeout, nullptr, 0);
  }

  std::atomic<std::uint32_t> state_{shut};
};

}  // namespace zkr::detail

#pragma once

#include <algorithm>
#include <atomic>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// Concludes from late timers that the process was paused. One thread at a time writes, and any thread may read.
class pause_gauge {
 public:
  /// Records that the client runs at `now`, and that a timer wakes it at `next`. A delay of `tolerance` counts as a pause.
  void on_run(time_point now, time_point next, duration tolerance) noexcept {
    // The client needs some time to recover from a pause.
    if (now >= overdue_at_.load()) recovered_at_.store(now + (now - expected_at_));
    expected_at_ = std::max(now, next);
    overdue_at_.store(next == no_deadline ? no_deadline : expected_at_ + tolerance, std::memory_order_release);
  }
  /// Returns true if a pause explains a low lease at `now`, even if the client has not run since that pause.
  [[nodiscard]] bool was_paused(time_point now) const noexcept {
    return now >= overdue_at_.load() || now <= recovered_at_.load();
  }

 private:
  time_point expected_at_ = no_deadline;
  std::atomic<time_point> overdue_at_{no_deadline};
  std::atomic<time_point> recovered_at_{time_point::min()};
};

}  // namespace zkr::detail

#pragma once

#include <algorithm>
#include <chrono>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// Limits how long the loss thread, which fires at_risk() and lost(), waits for a closing client. Some wait is needed, because the
/// process may exit before the close request has been sent. But the wait delays the signals of other clients, so all such waits
/// share 200 ms per second. Each wait may use half of the rest, so that a silent server leaves time for the next client.
class loss_thread_wait {
 public:
  loss_thread_wait() noexcept {
    if (began_ >= budget_here().renews_at)
      budget_here() = {std::chrono::milliseconds(200), began_ + std::chrono::seconds(1)};
  }
  loss_thread_wait(const loss_thread_wait&) = delete;
  loss_thread_wait& operator=(const loss_thread_wait&) = delete;
  ~loss_thread_wait() { budget_here().left -= std::min(budget_here().left, boot_clock::now() - began_); }

  [[nodiscard]] time_point deadline() const noexcept { return began_ + budget_here().left / 2; }

 private:
  struct budget {
    duration left;
    time_point renews_at;
  };
  static budget& budget_here() noexcept {
    thread_local budget own{};
    return own;
  }

  const time_point began_ = boot_clock::now();
};

}  // namespace zkr::detail

#pragma once

#include <algorithm>
#include <chrono>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// Limits how long the loss thread, which fires at_risk() and lost(), waits for a closing client. Without any wait, the
/// process could exit before the close request is sent. But while the thread waits, it cannot fire these tokens for other
/// clients. All such waits therefore share a budget of 200 ms per second. One wait may use half of the remaining budget, so
/// that a client whose server is silent leaves time for the next client.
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

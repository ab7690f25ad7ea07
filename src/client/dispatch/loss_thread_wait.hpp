#pragma once

#include <algorithm>
#include <chrono>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// Limits a wait of the loss thread for a closing client. The process may exit as soon as a client is closed, so the request
/// needs a moment to leave. But the tokens of other clients wait meanwhile, so all such waits share 200 ms per second.
/// Each may use half of what is left, so that a client with a silent server leaves some time to the next.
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

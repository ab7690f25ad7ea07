#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>

#include "server/faults/fault_rules.hpp"

namespace zkr::backend {

/// The fault rules that tests and the server share. Tests add rules and wait for them, and the server matches against
/// them. It is thread-safe, and runs no callback while it holds the lock.
class fault_board {
 public:
  fault_id add(const fault_rule& rule);
  bool remove(fault_id which);
  void clear();
  [[nodiscard]] std::vector<fault_report> report() const;
  /// Waits until the rule has fired `times` times. Returns false on timeout, or if the rule does not exist.
  [[nodiscard]] bool wait(fault_id which, std::uint64_t times, std::chrono::milliseconds within) const;

  /// False if there are no rules. The caller can then skip `match`, and need not parse requests for it.
  [[nodiscard]] bool active() const noexcept { return active_.load(std::memory_order_acquire); }
  [[nodiscard]] std::optional<fault_rules::decision> match(const fault_subject& what);
  void done(fault_id which);

 private:
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  std::atomic<bool> active_ = false;
  fault_rules rules_;  // guarded by mutex_
};

}  // namespace zkr::backend

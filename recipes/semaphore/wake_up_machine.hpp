#pragma once

#include <string>
#include <vector>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Wakes the waiters of a semaphore for which there is room, by rewriting the lock znodes that they watch.
///
/// It only saves time, so it ends at any problem. It is a machine of its own because the contender that starts it may
/// release its permits at once. PROTOCOL.md describes the steps.
class wake_up_machine final : public settled_machine {
 public:
  /// @param path  The semaphore's znode.
  explicit wake_up_machine(std::string path) : settled_machine("semaphore", std::move(path)) {}

 private:
  void begin() override;
  void on_session_over() override { succeed(); }

  void on_leases(settled<child_list> leases);
  void rewrite(const contender& watched);
  void on_rewritten(bool is_written);

  std::vector<contender> queue_;  // After on_leases(), only the znodes that are still to be rewritten.
  std::size_t rewrites_in_flight_ = 0;
};

}  // namespace zkr::recipes

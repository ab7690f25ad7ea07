#pragma once

#include <string>

#include "recipes/common/queue/queue_machine.hpp"

namespace zkr::recipes {

/// A *step*: the contender of an ordinary mutex whose parent is a reservation. The server does not delete a znode that has
/// a child, so the reservation lasts at least as long as the step's lease. See PROTOCOL.md.
class step_machine final : public queue_machine {
 public:
  /// @param queue The settings of the lock's queue.
  step_machine(queue_settings queue, std::string reservation_id);

 private:
  void begin() override;
  void on_created(settled<created> made) override;
  void on_turn() override;
  void on_reconnected() override;
  void withdraw() override;

  void on_lock_listed(settled<child_list> children);
  void on_touched(settled<committed> touched);

  const std::string reservation_id_;
  std::int64_t token_ = 0;
};

}  // namespace zkr::recipes

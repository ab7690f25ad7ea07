#pragma once

#include <string>
#include <vector>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Waits until a reservation has no steps, and deletes it. See PROTOCOL.md.
class release_machine final : public settled_machine {
 public:
  release_machine(std::string lock, std::string reservation_id);

 private:
  void begin() override;
  void on_lock_listed(settled<child_list> children);
  /// Fails the call. The error differs if one of these pads belongs to a waiting call of `reserve` with our ID.
  void look_for_waiter(std::vector<std::string> pads);
  void list_steps();
  void on_steps(settled<child_list> steps);
  void on_removed(settled<reply_value> removed);

  const std::string reservation_id_;
  std::string reservation_;  // Its path, once it is known.
  int unanswered_deletions_ = 0;
};

}  // namespace zkr::recipes

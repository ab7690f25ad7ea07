#pragma once

#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Sets or lifts a barrier in such a way that no earlier call of any client can undo that. PROTOCOL.md has the table.
///
/// 1. Create a guard beside the barrier, which is an ephemeral znode with a unique name, and list the parent.
/// 2. Commit a transaction that deletes this guard and those of earlier calls, and changes the barrier if necessary.
///
/// The transaction of an earlier call may still be waiting in a stalled server. It fails once its guard is gone.
class barrier_change_machine final : public settled_machine {
 public:
  enum class goal : std::uint8_t { set, lift };

  barrier_change_machine(barrier_options options, goal wanted);

 private:
  void begin() override;
  void on_cancel() override { leave(); }
  void on_session_over() override;

  void on_guard_created(settled<committed> made);
  void on_listed(settled<child_list> children);
  void on_written(settled<committed> written);
  void refuse(const error& why);
  void leave();

  const barrier_options options_;
  const goal goal_;
  const std::string parent_;
  const std::string guard_stem_;  // the part of a guard's name that precedes the UUID
  std::string guard_;             // It is empty unless the guard may exist.
  /// The other guards from the first listing that still exist. A later guard belongs to a concurrent call, and is left
  /// alone so that concurrent calls do not interrupt each other forever.
  std::optional<std::vector<std::string>> earlier_guards_;
  bool needs_parents_ = false;
  bool is_changing_ = false;  // A transaction that changes the barrier has not been answered.
};

}  // namespace zkr::recipes

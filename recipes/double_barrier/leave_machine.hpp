#pragma once

#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Leaves a double barrier: removes a member's node, and waits until those who were in are gone. PROTOCOL.md has the table that
/// this class follows. It ends at once where it is cancelled: our node is its caller's to remove then.
class leave_machine final : public settled_machine {
 public:
  /// @param own_path  our node, of session `owner`.
  leave_machine(std::string own_path, std::int64_t owner);

 private:
  void begin() override;
  void on_session_over() override;

  void look();
  void decide(std::vector<std::string> members);
  void watch(const std::string& name);
  void clear();
  void remove(operation which);
  void go_on_when_answered();

  const std::string own_name_;
  const std::string directory_;
  const std::int64_t owner_;

  bool first_look_ = true;
  bool has_removed_own_ = false;
  bool own_is_there_ = true;        // as the last look saw it
  bool others_are_there_ = false;   // anybody but us, also those whom we do not wait for
  std::vector<std::string> round_;  // who was in at the first look, without us: whom we wait for
  std::optional<stat_t> ready_;     // as the last look saw it
  int removing_ = 0;                // removals that are out
  bool look_again_ = false;         // once those are answered
  bool in_doubt_ = false;           // the reply to one was lost
};

}  // namespace zkr::recipes

#pragma once

#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Leaves a double barrier. It deletes a member's znode, and waits until the members of its round are gone. If it is
/// cancelled, it ends immediately, and the caller must delete the znode. PROTOCOL.md has the state table.
class leave_machine final : public settled_machine {
 public:
  /// @param own_path Our znode, which belongs to the session `owner`.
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
  bool own_is_there_ = true;        // as of the last listing
  bool others_are_there_ = false;   // includes members of a later round, for which we do not wait
  std::vector<std::string> round_;  // the other members of the first listing that we still wait for
  std::optional<stat_t> ready_;     // as of the last read
  int removing_ = 0;                // deletions in flight
  bool look_again_ = false;         // list again once those deletions have completed
  bool in_doubt_ = false;           // the reply to a deletion was lost
};

}  // namespace zkr::recipes

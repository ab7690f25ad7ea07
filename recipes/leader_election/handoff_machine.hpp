#pragma once

#include <chrono>

#include "recipes/leader_election/ranks.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// The requester of one handoff. It emits an emit_notice when the leader has accepted, and succeeds when the successor
/// leads. PROTOCOL.md has the table that this class follows.
class handoff_machine final : public settled_machine {
 public:
  /// How long the successor and the leader have to respond.
  static constexpr duration response_timeout = std::chrono::seconds(5);

  /// `wanted` names the leader and the successor.
  handoff_machine(std::string election, handoff_request wanted, acl_list acl);

 private:
  void begin() override;
  void on_cancel() override { leave(); }
  void on_session_over() override;

  void on_guard(settled<created> made);
  void on_requested(settled<created> made);
  void look();
  void on_request(settled<node> found);
  void on_withdrawn(settled<no_data> gone);
  void leave();
  void leave_with(error why);

  handoff_request request_;
  const acl_list acl_;
  bool has_guard_ = false;
  bool has_request_ = false;
  bool successor_left_ = false;
  bool overdue_ = false;
};

}  // namespace zkr::recipes

#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "recipes/common/claim_register.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Whether a campaign waits for its turn, or ends with the name of the leader (`get_or_become_leader`).
enum class claim_patience { wait, once };

/// One campaign for a fixed ephemeral node and its epoch. PROTOCOL.md has the table that this class follows; a name in
/// it is a state or a handler here.
class claim_election_machine final : public settled_machine {
 public:
  /// Emitted by a campaign of patience `once` that found a leader: `text` is the leader's id, `number` its token.
  static constexpr int emit_other = 1;
  /// Between two attempts where the server refuses a resignation.
  static constexpr duration pause = std::chrono::seconds(1);

  claim_election_machine(claim_election_options options, claim_patience patience,
                         std::shared_ptr<claim_register> claims);
  ~claim_election_machine() override;
  [[nodiscard]] bool seeks_grant() const noexcept final { return true; }

 private:
  /// The epoch node as the last read saw it.
  struct epoch {
    stat_t stat;
    std::optional<std::int64_t> value;  // unset: not a number
  };
  /// What the last claim would make of the epoch node.
  struct attempt {
    std::int64_t value = 0;
    std::int32_t version = 0;     // before it
    std::size_t guard_index = 0;  // of the operation that creates the guard
    bool lacks_guard = false;     // a read after its lost reply did not find the guard
  };
  /// A node that is ours.
  struct claim {
    std::int64_t session_id = 0;
    std::int64_t czxid = 0;
    std::int32_t epoch_version = 0;
  };

  void begin() override { look(); }
  void on_session_over() override;
  void on_cancel() override;
  void on_reply_lost() override;
  void on_grant_ended() override { resign(); }
  void on_end() override { drop_claim(); }

  void on_epoch(settled<reply_value> found);
  void on_looked(settled<node> found);
  void on_prepared(settled<created> made);
  void on_claimed(settled<committed> results);
  void on_settled(settled<node> found);
  void on_own_node(settled<stat_t> found);
  void on_resigned(settled<committed> results);
  void on_examined(settled<stat_t> found);
  void on_repaired(settled<created> made);

  // What the table's actions are made of.
  void look();
  void go_for_it();
  void prepare();
  void create_epoch(std::int64_t value, on_answer<create_node> then, reaction<> in_doubt);
  void make_claim();
  void settle();
  void follow(const node& other);
  void lead();
  void watch_own_node();
  void displaced();
  void resign();
  void examine();
  void repair();
  void rest(const error& refusal);
  void resigned();
  void discard_guard();
  void drop_claim();
  void make_parents_of(const std::string& node);

  const claim_election_options options_;
  const claim_patience patience_;
  const std::shared_ptr<claim_register> claims_;

  std::optional<epoch> epoch_;        // unset: there is none, or epoch_error_
  std::optional<error> epoch_error_;  // the last read of the epoch node was refused
  attempt attempt_;
  std::optional<claim> claim_;
  std::optional<tree_guard> guard_;  // of the last claim; a child of the epoch node
  bool may_guard_ = true;            // until the server rejects a guard
  std::int32_t node_version_ = 0;    // of our node
  bool claiming_ = false;            // what became of the last claim is not known yet
  bool leading_ = false;             // a grant was asked for, and the resignation has not begun
  bool needs_parents_ = false;       // the claim found no parent for the node
  bool maybe_resigned_ = false;      // a resignation's reply was lost
  bool reported_ = false;            // a refused resignation
  bool reported_persistent_ = false;
};

}  // namespace zkr::recipes

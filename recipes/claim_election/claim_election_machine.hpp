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

/// Whether a campaign waits to become leader, or returns the current leader (`get_or_become_leader`).
enum class campaign_mode { wait, try_once };

/// One campaign, which tries to create the ephemeral leader znode and to increment the epoch. The state table in PROTOCOL.md
/// uses the names of this class's states and handlers.
class claim_election_machine final : public settled_machine {
 public:
  /// Emitted if a campaign with campaign_mode::try_once finds a leader. `text` is the leader's ID, and `number` its token.
  static constexpr int emit_other = 1;
  /// The delay between retries if the server rejects a resignation.
  static constexpr duration pause = std::chrono::seconds(1);

  claim_election_machine(claim_election_options options, campaign_mode if_blocked,
                         std::shared_ptr<claim_register> claims);
  ~claim_election_machine() override;
  [[nodiscard]] bool seeks_grant() const noexcept final { return true; }

 private:
  /// The epoch znode as of the last read.
  struct epoch {
    stat_t stat;
    std::optional<std::int64_t> value;  // unset if the data is not a valid epoch
  };
  /// Describes how our latest claim (the transaction that creates the leader znode) tries to change the epoch znode.
  struct attempt {
    std::int64_t value = 0;
    std::int32_t version = 0;     // the version before the write
    std::size_t guard_index = 0;  // the index of the operation that creates the guard
    bool lacks_guard = false;     // the claim's reply was lost, and a later read found no guard
  };
  /// A leader znode that this campaign owns.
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

  // These are the actions of the state table in PROTOCOL.md.
  void look();
  void claim_if_ready();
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
  void back_off(const error& refusal);
  void resigned();
  void discard_guard();
  void drop_claim();
  void make_parents_of(const std::string& node);

  const claim_election_options options_;
  const campaign_mode if_blocked_;
  const std::shared_ptr<claim_register> claims_;

  std::optional<epoch> epoch_;        // unset if the znode is missing, or if epoch_error_ is set
  std::optional<error> epoch_error_;  // set if the last read of the epoch znode was rejected
  attempt attempt_;
  std::optional<claim> claim_;
  std::optional<tree_guard> guard_;  // the last claim's guard, a child of the epoch znode
  bool may_guard_ = true;            // false once the server has rejected the creation of a guard
  std::int32_t node_version_ = 0;    // the version of our leader znode
  bool claiming_ = false;            // the outcome of the last claim is not known yet
  bool leading_ = false;             // we have requested the leadership, and have not begun to resign
  bool needs_parents_ = false;       // the claim failed because the leader znode's parent is missing
  bool maybe_resigned_ = false;      // a resignation's reply was lost
  bool reported_ = false;            // a rejected resignation has been reported
  bool reported_persistent_ = false;
};

}  // namespace zkr::recipes

#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// The promises, as rules about what a run reports. Knows nothing of simulations and recipes.
class referee {
 public:
  /// @param permits  how many grants may be held at a time; where more than one, tokens have no order.
  explicit referee(regime where, std::size_t permits = 1) : where_(where), permits_(permits) {}

  /// An acquisition, a release or a write begins. @return its number.
  std::size_t began();
  /// It ends.
  void answered(std::size_t task);
  /// The process of a task is dead: no answer is owed.
  void forgive(std::size_t task) { calls_[task].owed = false; }

  /// An acquisition handed out a grant.
  void given(std::size_t task, std::int64_t token, bool held, grant_mode mode = grant_mode::exclusive);
  /// As many grants are held at this moment. @return true where that is one more than may be, and than before.
  bool held_now(std::size_t exclusive, std::size_t shared = 0);
  /// A grant that had ended is looked at.
  void ended_grant(std::int64_t token, bool held);
  /// A resource is written to outside of the server by somebody who has just found held() true.
  void used(std::int64_t token);
  /// The servers have ended a session that its client still counts on.
  void outlived();
  /// The run has broken an assumption, so from now on it is judged as a run outside of them.
  void leave_assumptions() noexcept { where_ = regime::outside; }
  /// What rare events excuse.
  [[nodiscard]] event_aftermath& aftermath() noexcept { return aftermath_; }
  /// The server lost everything: tokens begin anew.
  void wiped();
  /// The servers return to a snapshot, which may lack any write that has begun.
  void restored();
  /// A guarded write ends, and its caller is told what became of it.
  enum class told : std::uint8_t { nothing, applied, not_applied };
  void written(std::size_t task, told what) { calls_[task].told = what; }
  /// The guarded writes that the server has applied, in its order.
  struct landed_write {
    std::int64_t token;
    std::size_t task;
  };
  void landed(const std::vector<landed_write>& writes, bool condition_repeats = false);
  /// All are closed: nothing is owed any more.
  void finished();
  /// Whether every call that is owed an answer has got one.
  [[nodiscard]] bool all_answered() const;

  void broken(std::string_view invariant, std::string text) {
    if (!first_) first_ = violation{invariant, std::move(text)};
  }
  [[nodiscard]] const std::optional<violation>& violated() const noexcept { return first_; }

 private:
  /// The largest tokens so far. An exclusive grant's token is compared with all, a shared one's with exclusive ones only.
  struct marks {
    std::int64_t of_all = 0;
    std::int64_t of_exclusive = 0;

    [[nodiscard]] std::int64_t floor_of(grant_mode mode) const noexcept {
      return mode == grant_mode::exclusive ? of_all : of_exclusive;
    }
    void add(std::int64_t token, grant_mode mode) noexcept {
      of_all = std::max(of_all, token);
      if (mode == grant_mode::exclusive) of_exclusive = std::max(of_exclusive, token);
    }
  };

  [[nodiscard]] grant_mode mode_of(std::int64_t token) const {
    const auto found = tokens_.find(token);
    return found == tokens_.end() ? grant_mode::exclusive : found->second;
  }

  struct call {
    bool owed = true;
    std::size_t answers = 0;
    marks before = {};      ///< Of the tokens handed out before it began.
    std::size_t world = 0;  ///< Times that the server had been wiped.
    referee::told told = referee::told::nothing;
    bool may_be_undone = false;  ///< By a restore.
  };

  [[nodiscard]] bool ordered() const noexcept { return permits_ == 1; }
  /// Whether the znode of a grant may have vanished or returned, which takes its token out of the order.
  [[nodiscard]] bool predates_loss(std::int64_t token) const noexcept {
    return aftermath_.lost_up_to != 0 && token <= aftermath_.lost_up_to;
  }

  regime where_;
  const std::size_t permits_;
  std::vector<call> calls_;
  std::map<std::int64_t, grant_mode> tokens_;  ///< Handed out, with what they are of.
  marks given_;
  marks used_;
  std::size_t world_ = 0;
  std::size_t held_ = 0;
  event_aftermath aftermath_;
  std::optional<violation> first_;
};

}  // namespace zkr::testing

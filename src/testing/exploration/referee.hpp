#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Checks the guarantees against the events that a run reports. It knows nothing about simulations or recipes.
class referee {
 public:
  /// `permits` is how many grants may be held at once. If it is more than one, fencing tokens are not ordered.
  explicit referee(regime where, std::size_t permits = 1) : where_(where), permits_(permits) {}

  /// Records the start of an acquisition, a release or a write, and returns its task number.
  std::size_t began();
  /// Records the completion of a task.
  void answered(std::size_t task);
  /// The task's process has died, so the task need not complete.
  void forgive(std::size_t task) { calls_[task].owed = false; }

  /// Records that an acquisition has returned a grant.
  void given(std::size_t task, std::int64_t token, bool held, grant_mode mode = grant_mode::exclusive);
  /// Reports how many grants are held now. Returns true if there are too many holders, and more than at the previous call.
  bool held_now(std::size_t exclusive, std::size_t shared = 0);
  /// Reports the result of held() for a grant that has already ended.
  void ended_grant(std::int64_t token, bool held);
  /// Reports a write to an external resource by a holder that has just seen held() return true.
  void used(std::int64_t token);
  /// Reports that the servers have expired a session whose lease is still valid.
  void outlived();
  /// The run has broken an assumption. From now on, only the checks that need no assumptions apply.
  void leave_assumptions() noexcept { where_ = regime::outside; }
  /// The violations that rare events excuse.
  [[nodiscard]] event_aftermath& aftermath() noexcept { return aftermath_; }
  /// The server has lost its data, so fencing tokens start again.
  void wiped();
  /// The servers return to a snapshot, which may lack any write that has begun.
  void restored();
  /// The outcome that the caller of a guarded write was told.
  enum class told : std::uint8_t { nothing, applied, not_applied };
  void written(std::size_t task, told what) { calls_[task].told = what; }
  /// The guarded writes that the server has applied, in the order of application.
  struct landed_write {
    std::int64_t token;
    std::size_t task;
  };
  void landed(const std::vector<landed_write>& writes, bool condition_repeats = false);
  /// Checks that every call has completed. Call it after all clients have closed.
  void finished();
  /// Whether every call that must complete has done so.
  [[nodiscard]] bool all_answered() const;

  void broken(std::string_view invariant, std::string text) {
    if (!first_) first_ = violation{invariant, std::move(text)};
  }
  [[nodiscard]] const std::optional<violation>& violated() const noexcept { return first_; }

 private:
  /// The largest fencing tokens so far. The token of an exclusive grant must exceed all earlier tokens. The token of a
  /// shared grant must exceed only those of exclusive grants.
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
    marks before = {};      ///< The largest tokens that were issued before the call began.
    std::size_t world = 0;  ///< How often the server had been wiped when the call began.
    referee::told told = referee::told::nothing;
    bool may_be_undone = false;  ///< The restore of a snapshot may have undone the write.
  };

  [[nodiscard]] bool ordered() const noexcept { return permits_ == 1; }
  /// Whether the grant's znode may have been lost or restored with the servers' data. Its token then need not be in order.
  [[nodiscard]] bool predates_loss(std::int64_t token) const noexcept {
    return aftermath_.lost_up_to != 0 && token <= aftermath_.lost_up_to;
  }

  regime where_;
  const std::size_t permits_;
  std::vector<call> calls_;
  std::map<std::int64_t, grant_mode> tokens_;  ///< The issued tokens and their modes.
  marks given_;
  marks used_;
  std::size_t world_ = 0;
  std::size_t held_ = 0;
  event_aftermath aftermath_;
  std::optional<violation> first_;
};

}  // namespace zkr::testing

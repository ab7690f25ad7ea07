#pragma once

#include <array>
#include <optional>
#include <stop_token>
#include <string>

#include "testing/exploration/participant.hpp"

namespace zkr::testing {

/// A participant that acquires grants. It tracks its pending acquisition and the resulting grant.
class contender final : public participant {
 public:
  contender(const exploration_subject& recipe, const exploration_schedule& schedule, simulation& world, recorder& into,
            std::size_t number);

  [[nodiscard]] state now() const noexcept override;
  /// The last fencing token that the subscription of observe() has reported to this contender.
  [[nodiscard]] std::optional<std::int64_t> observed() const noexcept { return observed_; }

  // These functions perform the steps of a schedule. A bool result says whether the step had an effect.
  bool acquire(duration timeout, grant_mode mode);
  bool withdraw();
  bool release();
  bool write();
  bool rewrite();
  void observe();
  /// Starts two subscriptions that watch the writes.
  void watch_writes();
  bool cancel_watch();

  /// Checks the grant, and returns whether it is held.
  bool look();
  /// Whether the subscriptions of watch_writes() have seen `count` writes. A cancelled subscription is ignored.
  [[nodiscard]] bool sees_writes(std::size_t count) const {
    return seen_[0] == count && (cancelled_ || seen_[1] == count);
  }
  /// The time by which the pending acquisition must complete.
  [[nodiscard]] time_point due() const noexcept { return paused() || dead() ? no_deadline : due_; }
  [[nodiscard]] std::int64_t token() const noexcept { return grant_.fencing_token(); }
  /// The znode of the contender's grant, even if the grant is no longer held. The path is empty if there is no grant.
  [[nodiscard]] const std::string& znode() const noexcept { return grant_.path(); }
  /// The znode that each lease renewal of the grant checks. The contender must have a grant.
  [[nodiscard]] const std::string& guard() const noexcept;
  /// How many of its acquisitions have failed because a sequence counter was exhausted.
  [[nodiscard]] std::size_t exhausted() const noexcept { return exhausted_; }
  /// The mode of its pending or last acquisition.
  [[nodiscard]] grant_mode mode() const noexcept { return mode_; }

 private:
  void wind_down() override;
  void excuse() override;
  void answered(std::size_t task, result<grant> outcome);
  void watch_writes(std::size_t which);
  void on_writes(std::size_t which, const children_change& now);

  const exploration_subject& recipe_;
  subscription observer_;
  std::array<subscription, 2> spectators_;
  std::array<std::optional<std::size_t>, 2> seen_;  ///< The number of writes that each subscription last reported.
  bool to_cancel_ = false;  ///< The first subscription cancels the second at its next notification.
  bool cancelled_ = false;
  grant grant_;
  grant_mode mode_ = grant_mode::exclusive;  ///< The mode of grant_, or of the pending acquisition.
  bool ended_ = false;                       ///< The contender has noticed that grant_ has ended.
  std::size_t exhausted_ = 0;
  std::stop_source stop_;
  std::optional<std::size_t> acquiring_;
  time_point due_ = no_deadline;
  std::optional<std::int64_t> observed_;
};

}  // namespace zkr::testing

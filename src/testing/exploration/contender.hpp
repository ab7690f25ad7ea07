#pragma once

#include <array>
#include <optional>
#include <stop_token>
#include <string>

#include "testing/exploration/participant.hpp"

namespace zkr::testing {

/// Somebody who contends: the acquisition that is on its way, and the grant that came of one.
class contender final : public participant {
 public:
  contender(const exploration_subject& recipe, const exploration_schedule& schedule, simulation& world, recorder& into,
            std::size_t number);

  [[nodiscard]] state now() const noexcept override;
  /// The last token that its observer was told of.
  [[nodiscard]] std::optional<std::int64_t> observed() const noexcept { return observed_; }

  // Steps; each says whether it did something.
  bool acquire(duration timeout, grant_mode mode);
  bool withdraw();
  bool release();
  bool write();
  bool rewrite();
  void observe();
  /// From now on it watches the writes, twice.
  void watch_writes();
  bool cancel_watch();

  /// Looks at the grant. @return whether it is held.
  bool look();
  /// Whether its subscriptions that go on were last told of so many writes.
  [[nodiscard]] bool sees_writes(std::size_t count) const {
    return seen_[0] == count && (cancelled_ || seen_[1] == count);
  }
  /// When an answer is owed at the latest.
  [[nodiscard]] time_point due() const noexcept { return paused() || dead() ? no_deadline : due_; }
  [[nodiscard]] std::int64_t token() const noexcept { return grant_.fencing_token(); }
  /// The znode of its grant, held or not. It is empty without a grant.
  [[nodiscard]] const std::string& znode() const noexcept { return grant_.path(); }
  /// The znode that renewals of its grant check. It must have a grant.
  [[nodiscard]] const std::string& guard() const noexcept;
  /// How many of its acquisitions have failed because a sequence counter was exhausted.
  [[nodiscard]] std::size_t exhausted() const noexcept { return exhausted_; }
  /// What it is acquiring or has acquired last.
  [[nodiscard]] grant_mode mode() const noexcept { return mode_; }

 private:
  void hurry() override;
  void excuse() override;
  void answered(std::size_t task, result<grant> outcome);
  void watch_writes(std::size_t which);
  void told_of_writes(std::size_t which, const children_change& now);

  const exploration_subject& recipe_;
  subscription observer_;
  std::array<subscription, 2> spectators_;
  std::array<std::optional<std::size_t>, 2> seen_;  ///< Writes that they were told of.
  bool to_cancel_ = false;                          ///< The first one cancels the second when it is told of something.
  bool cancelled_ = false;
  grant grant_;
  grant_mode mode_ = grant_mode::exclusive;  ///< Of grant_, or of the acquisition that is on its way.
  bool ended_ = false;                       ///< grant_ has been found so.
  std::size_t exhausted_ = 0;
  std::stop_source stop_;
  std::optional<std::size_t> acquiring_;
  time_point due_ = no_deadline;
  std::optional<std::int64_t> observed_;
};

}  // namespace zkr::testing

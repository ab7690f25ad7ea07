#pragma once

#include <algorithm>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// When a server that leaves a heartbeat unanswered is left for another (docs/recipes/leases.md). Pure: every time is an argument.
///
/// It is left after T/3. Where holders would be warned before the next server has renewed their lease it is left earlier:
/// 3/20 T ahead of the warning, if it has had T/20 to answer. If the whole ensemble is slow, no server is better. Until
/// a server has answered promptly, the next move therefore waits for T, and that interval doubles with each move, up to 16 T.
/// It starts again at T after a further interval without a move.
class stall_rule {
 public:
  /// @param sent   when the heartbeat that has no answer was sent.
  /// @param lease  until when the grants that it renews are certain; time_point::min() where there are none.
  /// @param warn   how long before that their holders are warned.
  /// @return       when to leave; may have passed.
  [[nodiscard]] time_point leave_at(time_point sent, duration timeout, time_point lease, duration warn) const noexcept {
    sent = std::max(sent, heard_);
    auto at = sent + timeout / 3;
    if (lease >= sent + timeout / 10) {
      at = std::min(at, std::max(lease - warn - timeout * 3 / 20, sent + timeout / 20));
    }
    return std::max(at, not_before_);
  }

  /// The server has sent bytes that the heartbeat has to wait for. Its time to answer starts again.
  void heard(time_point now) noexcept { heard_ = now; }

  /// The server was left.
  void left(time_point now, duration timeout) noexcept {
    const bool calm = interval_ == duration::zero() || now >= not_before_ + interval_;
    interval_ = calm ? timeout : std::min(2 * interval_, 16 * timeout);
    not_before_ = now + interval_;
  }

  /// A heartbeat was answered after so long. Where that is not slow, the last move was worth it.
  void answered(duration took, duration timeout) noexcept {
    if (took >= timeout / 20) return;
    interval_ = duration::zero();
    not_before_ = time_point::min();
  }

 private:
  duration interval_ = duration::zero();
  time_point heard_ = time_point::min();
  time_point not_before_ = time_point::min();
};

}  // namespace zkr::detail

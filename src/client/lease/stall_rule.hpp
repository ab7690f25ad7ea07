#pragma once

#include <algorithm>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// Decides when the client leaves a server that does not answer a heartbeat (docs/design/leases.md). It reads no
/// clock.
///
/// The client leaves after T/3. If holders would be warned before the next server has renewed their lease, it leaves
/// earlier: 3/20 T before the warning, provided that the server has had T/20 to answer. Moving does not help if the whole
/// ensemble is slow, so the client backs off until a server answers promptly. The pause between moves starts at T, and
/// doubles with each move, up to 16 T. It returns to T if no move was needed for twice the current pause.
class stall_rule {
 public:
  /// @param sent   when the unanswered heartbeat was sent.
  /// @param lease  the end of the grants' lease, or time_point::min() if there are no grants.
  /// @param warn   how long before that end the holders are warned.
  /// @return       when to leave, which may be in the past.
  [[nodiscard]] time_point leave_at(time_point sent, duration timeout, time_point lease, duration warn) const noexcept {
    sent = std::max(sent, heard_);
    auto at = sent + timeout / 3;
    if (lease >= sent + timeout / 10) {
      at = std::min(at, std::max(lease - warn - timeout * 3 / 20, sent + timeout / 20));
    }
    return std::max(at, not_before_);
  }

  /// Restarts the wait for the heartbeat's reply, because the server is still sending the reply to an earlier request.
  void heard(time_point now) noexcept { heard_ = now; }

  /// Records that the client has left the server.
  void left(time_point now, duration timeout) noexcept {
    const bool calm = interval_ == duration::zero() || now >= not_before_ + interval_;
    interval_ = calm ? timeout : std::min(2 * interval_, 16 * timeout);
    not_before_ = now + interval_;
  }

  /// Records the round trip of a heartbeat. A prompt reply shows that the last move has helped, and resets the backoff.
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

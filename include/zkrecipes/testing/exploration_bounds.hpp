#pragma once

/// @file
/// The limits that a randomized fault test assumes and enforces. This header is for advanced use.

#include <chrono>

#include "zkrecipes/clock.hpp"

namespace zkr::testing {

/// The limits within which an exploration injects faults, and the deadlines that it enforces. These are the numbers
/// behind docs/recipes/promises.md. T stands for the session timeout.
struct exploration_bounds {
  // ---- Within the documented assumptions ----
  /// The lowest speed of a client's clock relative to the server's. A lease is shortened by a margin of T/10, so the
  /// clock may be slow by just under 10%.
  double slowest_clock = 0.91;
  /// The highest speed of a client's clock relative to the server's. A fast clock shortens the interval of T/4 + 20 ms
  /// between lease renewals, which must contain one of the pings that the ZooKeeper leader sends every half tick. This
  /// value is safe if T is at least `least_ticks` ticks.
  double fastest_clock = 1.10;
  double least_ticks = 2.2;  ///< The shortest T, in ticks, for which `fastest_clock` is safe.

  // ---- Outside the documented assumptions ----
  double slowest_clock_outside = 0.60;  ///< The lowest speed of a client's clock in regime::outside.
  double fastest_clock_outside = 1.60;  ///< The highest speed of a client's clock in regime::outside.

  // ---- Deadlines that apply in both regimes ----
  /// How soon a call must complete after its deadline, its cancellation or the closing of its client. It allows for two
  /// timers in a row that are each 20 ms late.
  duration answer = std::chrono::milliseconds(100);
  /// How soon after the last fault a contender must acquire a grant, as a multiple of T. A client gives up on a silent
  /// session after 4/3 T, a crashed client's session expires after T plus a tick, and a silent connection is dropped
  /// after 2/3 T. The rest is for handshakes and requests.
  double recovery_timeouts = 2.5;
  /// Extra recovery time for a leader election in an ensemble. It is added to the `syncLimit` + 1 ticks that servers
  /// need to notice a lost leader.
  duration election = std::chrono::seconds(1);
  /// How soon after all clients are closed their znodes must be gone, as a multiple of T, plus two ticks. It covers the
  /// sessions of crashed or disconnected clients.
  double clean_timeouts = 1.5;
  /// How soon after the last change a connected subscription must show the server's state. A commit, a notification, a
  /// listing and a read take six messages of up to 82 ms each on a slow network, and an earlier change may still be in
  /// progress.
  duration convergence = std::chrono::seconds(1);
  /// How soon the ephemeral znodes of a client that cannot log in or gets no replies must be gone, as a multiple of T.
  /// The client gives its session up after at most 5/3 T, and its last handshake renews the session for T plus a tick.
  /// The rest is for its attempts to close the session.
  double abandoned_timeouts = 4;
};

}  // namespace zkr::testing

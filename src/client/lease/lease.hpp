#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "zkrecipes/clock.hpp"

// The *lease* is the time until which a session is certain to be alive, even if the client hears nothing more.
//
// The ZooKeeper leader expires a session when it has not heard of it for the session timeout T. A follower answers
// reads and pings by itself, even while it is cut off from the leader, so such a reply does not extend the lease. The
// follower reports the session's activity only in its reply to the leader's next ping. The client therefore needs
// three requests on one connection to prove that this report has arrived:
//
//   j   is any acknowledged request. It *touches* the session at the follower.
//   k1  is a transaction that is submitted at least S = spacing() after the reply to j. S is longer than the interval
//       of the leader's pings, so the follower has answered a ping before it sees the commit of k1.
//   k2  is a transaction that is submitted after the reply to k1. It follows the report on the way to the leader.
//
// When k2 is acknowledged, the lease lasts until submitted(j) + T - margin. k1 alone proves nothing, because the other
// servers can commit it although the follower's report is lost. The margin of at least T/10 allows for clocks that run
// at different rates. docs/design/leases.md has the full proof and its premises.
namespace zkr::detail {

/// Computes the lease of one session. It does no I/O and reads no clock, so every time is an argument.
class lease {
 public:
  struct settings {
    duration timeout{};            ///< T, as negotiated.
    duration margin{};             ///< A value below T/10 counts as T/10.
    bool tick_is_quarter = false;  ///< Whether the option `tick_time` is at most T/4, which halves spacing().
  };

  /// With a session timeout of at least this length, the client renews four times per spacing() instead of once. It
  /// then sends only slightly more renewals per second than a client with the default timeout.
  static constexpr duration long_timeout = std::chrono::seconds(30);

  /// Starts the lease of a new session. The lease counts from the handshake, because the leader has committed the session.
  void session_created(const settings& given, time_point handshake_submitted) noexcept;
  /// The session has been resumed on a new connection. The first transaction that is acknowledged on it extends the
  /// lease, counted from the handshake. If the server has negotiated a shorter T, the lease may shrink at once.
  void reattached(const settings& given, time_point handshake_submitted) noexcept;
  /// The lease keeps its end, but the requests of the lost connection can no longer contribute to a renewal.
  void disconnected() noexcept;
  /// Records the reply to a read, ping or sync on this connection.
  void request_acked(time_point submitted, time_point received) noexcept;
  /// Records the reply to a transaction on this connection that the leader has committed, as a success or a failure.
  void transaction_acked(time_point submitted, time_point received) noexcept;

  /// Returns the end of the lease. Only a shorter session timeout can make it earlier.
  [[nodiscard]] time_point valid_until() const noexcept { return valid_until_; }
  [[nodiscard]] duration timeout() const noexcept { return settings_.timeout; }
  [[nodiscard]] duration margin() const noexcept { return settings_.margin; }
  /// Returns how long after the reply to a request the client must wait before it sends the first transaction of a renewal.
  /// By then, the follower has reported the request to the ZooKeeper leader. It is about T/4, and is called S above.
  [[nodiscard]] duration spacing() const noexcept;
  /// The time from the reply to one renewal until the next. Safety does not depend on it.
  [[nodiscard]] duration interval() const noexcept;
  /// Returns the least lease time that a healthy holder has left when a renewal begins, for any interval().
  [[nodiscard]] duration reserve() const noexcept;
  /// Whether the reply to one transaction that is sent at `now` would extend the lease by more than `by`.
  [[nodiscard]] bool transaction_extends(time_point now, duration by = duration::zero()) const noexcept;
  /// Whether a transaction that is sent at `now` can be one of the two (k1 or k2) that extend the lease past `beyond`.
  [[nodiscard]] bool link_ready(time_point now, time_point beyond) const noexcept;
  /// Returns the earliest time from `now` on at which transactions can extend the lease. Returns no_deadline if no
  /// acknowledged request is recent enough to base a renewal on.
  [[nodiscard]] time_point renewable_at(time_point now) const noexcept;
  /// Whether renewals can keep more than `least` of the lease left during the next spacing(), using only the requests that
  /// are already acknowledged. After that time, a renewal can count from a request that is sent at `now`.
  [[nodiscard]] bool can_keep(time_point now, duration least) const noexcept;

 private:
  static constexpr std::size_t capacity = 48;

  /// An acknowledged request that a later renewal can build on. It is either a request j, or a transaction k1 together with
  /// the latest j that it confirms. The top of this file defines j and k1.
  struct link {
    time_point touched;  ///< When the initial request (j) was submitted.
    time_point acked;    ///< When the reply to this link's own request arrived.
  };
  /// The latest links, in the order of `acked`. Forgetting a link is safe, because it can only shorten the lease.
  class history {
   public:
    void add(const link& one, duration least_step) noexcept;
    void clear() noexcept { size_ = 0; }
    /// Returns the latest `touched` of the links that were acknowledged by `limit`, or time_point::min().
    [[nodiscard]] time_point best(time_point limit) const noexcept;
    [[nodiscard]] std::span<const link> all() const noexcept { return {links_.data(), size_}; }

   private:
    std::array<link, capacity> links_{};
    std::size_t size_ = 0;
  };

  void apply(const settings& given) noexcept;
  void extend(time_point touched) noexcept;

  settings settings_;
  time_point valid_until_ = time_point::min();
  /// When the handshake of a reconnect was submitted. It is min() unless we wait for the first transaction after it.
  time_point reattach_submitted_ = time_point::min();
  history requests_;            ///< The acknowledged requests from which a renewal can count (j).
  history first_transactions_;  ///< The acknowledged transactions that can be a renewal's first (k1).
};

}  // namespace zkr::detail

#pragma once

#include <cstdint>
#include <optional>

#include "client/session/earlier_session.hpp"
#include "transport/transport.hpp"
#include "zkrecipes/session.hpp"

namespace zkr::detail {

/// The session's states and its clock: when a silent session counts as lost, and how long to wait before the next.
/// Pure: events in, state out; whoever calls acts on it.
///
///   begin        -> connecting (generation + 1)
///   connecting   -> connected | lost (expired or refused before it began)
///   connected    -> suspended | lost
///   suspended    -> connected (resumed) | lost (on the server's word, or when lost_at() passes)
///   lost         -> begin again, or nothing
///   any          -> closed
///
/// A session that was given up without the server's word may live on there, with its ephemeral nodes: they would stand in the
/// way of others, and be taken for another process's. So it is ended before the next one begins (earlier()).
class session_machine {
 public:
  struct settings {
    std::optional<duration> loss_timeout;  ///< After the last sign of life; unset: 4/3 of the session's time-out.
  };
  explicit session_machine(settings rules) : rules_(rules) {}

  /// @return false where the next session has begun already, and only the end of the one before was waited for.
  bool begin() noexcept;
  void connected(const transport::session_event& event) noexcept;
  void disconnected(time_point at) noexcept;
  /// @param cause  session_lost: the server says so.
  /// @param now    the time of the end; by default, the session counts as long-lived.
  void over(errc cause, time_point now = no_deadline) noexcept;
  void closed() noexcept { info_.state = session_state::closed; }
  void because(errc cause) noexcept { info_.cause = cause; }
  void request_sent() noexcept { has_asked_ = true; }
  void reply_seen(time_point received) noexcept {
    last_reply_ = std::max(last_reply_, received);
    was_answered_ = true;
  }

  [[nodiscard]] const session_info& info() const noexcept { return info_; }
  /// When a suspended session counts as lost; no_deadline in every other state.
  [[nodiscard]] time_point lost_at() const noexcept { return lost_at_; }
  /// How long to wait before the session after a lost one is asked for: nothing at first, then growing while sessions end
  /// before they were of use or soon after they began.
  [[nodiscard]] duration reopen_delay() const noexcept;
  /// What the current session is resumed with.
  [[nodiscard]] const session_identity& current() const noexcept { return current_; }

  /// The session that is to be closed or resumed before a new one is asked for, if any.
  [[nodiscard]] std::optional<earlier_session>& earlier() noexcept { return earlier_; }

 private:
  const settings rules_;
  session_info info_;
  time_point last_reply_ = time_point::min();
  time_point lost_at_ = no_deadline;
  unsigned fruitless_ = 0;    ///< Sessions in a row that ended before they were of use.
  unsigned short_lived_ = 0;  ///< Sessions in a row that ended within a third of their timeout.
  time_point began_ = {};
  session_identity current_;
  std::optional<earlier_session> earlier_;
  time_point connected_at_ = {};
  bool has_asked_ = false;                  ///< On the current connection.
  bool was_answered_ = false;               ///< Likewise.
  unsigned mute_connections_ = 0;           ///< Reconnects in a row on which only the handshake was answered.
  time_point first_lost_at_ = no_deadline;  ///< What lost_at() was before the first of them.
};

}  // namespace zkr::detail

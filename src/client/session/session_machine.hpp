#pragma once

#include <cstdint>
#include <optional>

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
/// way of others, and be taken for another process's. So it is ended before the next one begins (unended()).
class session_machine {
 public:
  /// What a session is resumed with.
  struct identity {
    std::int64_t id = 0;
    transport::session_password password{};
  };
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
  void reply_seen(time_point received) noexcept { last_reply_ = std::max(last_reply_, received); }

  [[nodiscard]] const session_info& info() const noexcept { return info_; }
  /// When a suspended session counts as lost; no_deadline in every other state.
  [[nodiscard]] time_point lost_at() const noexcept { return lost_at_; }
  /// How long to wait before the session after a lost one is asked for: nothing at first, then growing while sessions end
  /// before they were of use or soon after they began.
  [[nodiscard]] duration reopen_delay() const noexcept;
  /// What the current session is resumed with.
  [[nodiscard]] const identity& current() const noexcept { return current_; }

  /// The session that was given up, and is to be ended before the next one is asked for.
  [[nodiscard]] const std::optional<identity>& unended() const noexcept { return unended_; }
  /// The servers have it still, and are asked to end it. Whether they did is known when it is asked for once more: no answer
  /// proves it where the connection is lost meanwhile.
  /// @return how often they were asked by now.
  unsigned unended_lives() noexcept;
  /// Treats the session of a dead process like one that this client has given up.
  void inherit_unended(const identity& session) noexcept { unended_ = session; }
  void unended_is_over() noexcept { unended_.reset(); }

 private:
  static constexpr unsigned most_endings = 20;  // a server that ends no session must not keep us from the next

  const settings rules_;
  session_info info_;
  time_point last_reply_ = time_point::min();
  time_point lost_at_ = no_deadline;
  unsigned fruitless_ = 0;    ///< Sessions in a row that ended before they were of use.
  unsigned short_lived_ = 0;  ///< Sessions in a row that ended within a third of their timeout.
  time_point began_ = {};
  identity current_;
  std::optional<identity> unended_;
  unsigned endings_ = 0;  ///< How often the servers were asked to end it.
};

}  // namespace zkr::detail

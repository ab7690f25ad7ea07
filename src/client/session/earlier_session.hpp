#pragma once

#include <cstdint>

#include "client/session/close_policy.hpp"
#include "transport/transport.hpp"

namespace zkr::detail {

/// The data that is needed to resume a session.
struct session_identity {
  std::int64_t id = 0;
  transport::session_password password{};
  /// The shortest timeout that the session has had, or duration::max() if that is unknown. A longer timeout from a
  /// later handshake is not reliable, because a new ZooKeeper leader or a restarted server reverts to the session's
  /// original timeout.
  duration timeout = duration::max();
};

/// A session that the client must close or resume before it does other work. Either the client has abandoned the session, or the
/// session comes from another process. The class decides when the client may send this session's ID to a server. It does no I/O.
///
/// Every handshake with the session's ID renews the session, even if the reply never arrives or the login fails. The client
/// therefore sends the ID only for a short period after a server has answered. At other times the client *probes* for a
/// working server: it asks for a new session, and closes that session at once. See docs/design/sessions.md.
class earlier_session {
 public:
  enum class aim : std::uint8_t { close, resume };

  earlier_session(const session_identity& which, aim what) noexcept : identity_(which), aim_(what) {}

  /// Starts a period in which the client may send this session's ID in handshakes.
  void allow_attempts(time_point now, duration session_timeout) noexcept {
    ++periods_;
    period_ends_ = deadline_after(now, period_of_attempts(session_timeout));
  }
  /// Decides whether the next transport asks for this session, or only probes the servers with a new, throwaway session.
  void begin_transport(time_point now) noexcept { probing_ = now >= period_ends_; }
  /// Records a request to close the session. Only the next handshake shows whether the session has really ended.
  void close_requested() noexcept { ++close_requests_; }

  [[nodiscard]] const session_identity& identity() const noexcept { return identity_; }
  [[nodiscard]] bool is_to_resume() const noexcept { return aim_ == aim::resume; }
  [[nodiscard]] bool probing() const noexcept { return probing_; }
  [[nodiscard]] time_point period_ends() const noexcept { return period_ends_; }
  /// Whether the transport must connect without credentials.
  [[nodiscard]] bool anonymous() const noexcept {
    return aim_ == aim::close && (probing_ || closes_anonymously(close_requests_));
  }
  /// Whether the client should give up, and let the session expire by its timeout.
  [[nodiscard]] bool exhausted(time_point now) const noexcept {
    return close_requests_ >= most_close_requests || (periods_ >= most_periods && now >= period_ends_);
  }

 private:
  /// The client gives up after this many periods of attempts. The periods add up to at least the session timeout plus one
  /// tick, so a session that no attempt has reached has expired by then.
  static constexpr unsigned most_periods = 3;
  static constexpr unsigned most_close_requests = 20;

  session_identity identity_;
  aim aim_;
  bool probing_ = false;
  unsigned periods_ = 0;
  unsigned close_requests_ = 0;
  time_point period_ends_ = time_point::min();
};

}  // namespace zkr::detail

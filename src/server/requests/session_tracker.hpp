#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "zkrecipes/clock.hpp"

namespace zkr::backend {

using session_id = std::int64_t;

/// The timing and the connection of one session.
struct session {
  session_id id = 0;
  duration timeout{};
  time_point deadline;           ///< When the session expires, unless the client is heard from before.
  std::uint64_t connection = 0;  ///< The client's current connection, or 0.

 private:
  friend class session_tracker;
  std::int64_t bucket_ = 0;
};

/// Tracks which sessions are alive and which have timed out. Deadlines are grouped in buckets of one tick, so a session
/// expires at its deadline or at most one tick later. The cost of a touch or a tick does not depend on the other
/// sessions. It reads no clock.
class session_tracker {
 public:
  explicit session_tracker(duration tick) : tick_(tick) {}

  session& add(session_id id, duration timeout, time_point now);
  /// Returns the session, or null. The pointer is valid until the session is removed.
  [[nodiscard]] session* find(session_id id) noexcept;
  [[nodiscard]] const session* find(session_id id) const noexcept;
  void remove(session_id id);

  /// Moves the deadline to one timeout from now.
  void touch(session& which, time_point now) noexcept { which.deadline = now + which.timeout; }
  /// Sets the timeout that a reconnecting client has negotiated, and touches the session.
  void set_timeout(session& which, duration timeout, time_point now);

  /// Returns up to `most` sessions that have timed out, earliest bucket first. A timed-out session that was not returned can
  /// still be renewed. Each session is returned once, and stays in the tracker until `remove`.
  [[nodiscard]] std::vector<session_id> take_expired(time_point now, std::size_t most = static_cast<std::size_t>(-1));
  /// When to call `take_expired` next.
  [[nodiscard]] std::optional<time_point> next_check() const noexcept;

  [[nodiscard]] std::size_t size() const noexcept { return sessions_.size(); }
  [[nodiscard]] const std::unordered_map<session_id, session>& all() const noexcept { return sessions_; }

 private:
  [[nodiscard]] std::int64_t bucket_of(time_point deadline) const noexcept;
  void schedule(session& which);

  duration tick_;
  std::unordered_map<session_id, session> sessions_;
  std::map<std::int64_t, std::vector<session_id>> buckets_;
};

using session_password = std::array<char, 16>;

/// Derives the password as Apache does, so that passwords stay valid when a data directory moves between Apache and this
/// server. The password is no secret, because anyone can compute it from the session ID. It only prevents accidents.
[[nodiscard]] session_password password_of(session_id id) noexcept;
[[nodiscard]] inline std::string_view view(const session_password& password) noexcept {
  return {password.data(), password.size()};
}

/// Returns a server's first session ID as Apache builds it: the server number in the top byte, then bits of the clock.
[[nodiscard]] session_id first_session_id(std::int64_t server_number, std::int64_t wall_ms) noexcept;

}  // namespace zkr::backend

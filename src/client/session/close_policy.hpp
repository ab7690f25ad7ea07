#pragma once

#include "zkrecipes/clock.hpp"

// The rules for closing a session over a new connection. An earlier_session, close_again() and the companion all follow
// them. docs/design/sessions.md has the reasons.
namespace zkr::detail {

/// How long a client may keep trying to connect to a session that it wants to close or resume. The time is limited,
/// because each handshake with the session's ID keeps the session from expiring.
[[nodiscard]] constexpr duration period_of_attempts(duration session_timeout) noexcept { return session_timeout / 2; }

/// Whether the next request to close a session is sent without credentials. Few servers need credentials for a close, and bad
/// credentials would end the connection before the close. The requests therefore alternate, and the first has no credentials.
[[nodiscard]] constexpr bool closes_anonymously(unsigned earlier_requests) noexcept {
  return earlier_requests % 2 == 0;
}

/// Removes the SASL credentials from the options of a client or of a transport.
template <typename Options>
void drop_login(Options& options) noexcept {
  options.login.reset();
  options.kerberos.reset();
}

}  // namespace zkr::detail

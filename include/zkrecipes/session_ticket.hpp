#pragma once

/// @file
/// The credentials for resuming a session in another process.

#include <array>
#include <cstdint>
#include <string>

#include "zkrecipes/clock.hpp"
#include "zkrecipes/result.hpp"

namespace zkr {

/// A session's ID, password and timeout, with which another process can resume the session.
///
/// Any process that has the ticket can act as the session's client, so protect it like a password. The library never
/// logs it. Before you resume a session, make sure that the previous process has exited: two clients with the same
/// ticket keep taking the session from each other, several times per second.
class session_ticket {
 public:
  /// The session password that the server assigned.
  using password = std::array<char, 16>;

  /// Creates a ticket from its parts. client::ticket() returns the ticket of a running client.
  ///
  /// @param id The session ID.
  /// @param secret The session password.
  /// @param timeout The shortest timeout that the servers have negotiated for the session. **With a longer value, a lock
  ///   can have two holders.** A value that is not between 1 ms and 24 days means that the timeout is unknown. A client
  ///   then closes the session instead of resuming it.
  session_ticket(std::int64_t id, const password& secret, duration timeout) noexcept
      : id_(id), secret_(secret), timeout_(is_possible(timeout) ? timeout : duration::max()) {}

  /// Returns the session ID, which is not secret.
  [[nodiscard]] std::int64_t id() const noexcept { return id_; }

  /// Writes the ticket to a file that only its owner can read (mode 0600). An existing file is replaced atomically, so
  /// neither a reader nor a crash can see a partial ticket.
  ///
  /// @par Errors
  /// `io_error`: the message names the file and the system error.
  [[nodiscard]] result<void> save(const std::string& file) const;
  /// Reads a ticket that save() wrote. The file of a release before 0.6.0 lacks the timeout, so a client closes its
  /// session instead of resuming it. To keep that session, append a line such as `timeout 20000`, in milliseconds.
  ///
  /// @par Errors
  /// - `io_error`: the file cannot be read.
  /// - `invalid_argument`: the file is not a ticket, or users other than its owner can read or write it.
  [[nodiscard]] static result<session_ticket> load(const std::string& file);

 private:
  friend class client_access;
  [[nodiscard]] static constexpr bool is_possible(duration timeout) noexcept {
    return timeout >= std::chrono::milliseconds(1) && timeout <= std::chrono::milliseconds(2'147'483'647);
  }

  std::int64_t id_;
  password secret_;
  duration timeout_;  // It is duration::max() if it is unknown.
};

}  // namespace zkr

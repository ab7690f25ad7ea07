#pragma once

#include <memory>
#include <vector>

#include "client/core/client_core.hpp"

namespace zkr::detail {

/// The settings for close_again(), which runs if the client's transport had no connection, or no timely reply to the close.
struct second_close {
  transport::transport_options transport;  ///< These options identify the session.
  std::vector<auth_entry> auth;
  time_point last_attempt = {};  ///< When to stop waiting for a server.
  unsigned requests = 0;         ///< How many requests close_again() has made.
};

/// Resumes the session on a new transport, and closes it as soon as a server has answered. A new transport connects at once,
/// whereas the client's own transport may be backing off for longer than `close_timeout`. The first request carries no
/// credentials. If it does not end the session, a second one carries them (close_policy.hpp).
///
/// @param make The transport factory, which must live as long as `core`.
/// @param done Receives true if the session is certain to have ended. `core` stays alive until `done` has returned.
void close_again(std::shared_ptr<client_core> core, const transport::factory& make, const second_close& plan,
                 unique_function<void(bool has_ended)> done);

}  // namespace zkr::detail

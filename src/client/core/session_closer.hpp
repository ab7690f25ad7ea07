#pragma once

#include <memory>
#include <vector>

#include "client/core/client_core.hpp"

namespace zkr::detail {

/// How to close a session whose own transport had no connection, or has received no reply in time.
struct second_close {
  transport::transport_options transport;  ///< These options identify the session.
  std::vector<auth_entry> auth;
  time_point last_attempt = {};  ///< When to stop waiting for a server.
  unsigned requests = 0;         ///< How many requests close_again() has made.
};

/// Resumes the session on a new transport, and closes it as soon as a server has answered. A new transport connects at once,
/// whereas the client's own could be in the middle of a pause that is longer than `close_timeout`.
/// The first request carries no credentials. If it does not end the session, a second one carries them (close_policy.hpp).
///
/// @param make It must live as long as the core.
/// @param done Learns whether the session is certain to have ended. The core lives until it has returned.
void close_again(std::shared_ptr<client_core> core, const transport::factory& make, const second_close& plan,
                 unique_function<void(bool has_ended)> done);

}  // namespace zkr::detail

#pragma once

#include <sys/socket.h>

#include <optional>

#include "transport/resolver.hpp"

// libzookeeper does not expose its sockets, and has no function that closes a connection but keeps the session.
namespace zkr::transport {

[[nodiscard]] std::optional<server_address> to_server_address(const sockaddr_storage& of, socklen_t length);

/// Shuts down this process's only connection to a server, so that both ends see it close. If there are several, it does
/// nothing, because one of them may belong to another client.
///
/// @return  whether there was exactly one.
[[nodiscard]] bool hang_up_on(const server_address& server) noexcept;

}  // namespace zkr::transport

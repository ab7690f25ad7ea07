#pragma once

#include <cerrno>
#include <cstdint>
#include <string>
#include <system_error>

namespace zkr::wire {

/// Why a connection or a connection attempt has ended. Causes later in this list say more about the peer.
enum class end_cause : std::uint8_t {
  no_route,        ///< This host has no route to the address, or lacks its family.
  unreachable,     ///< The peer's host is down, or a router, a firewall or a limit of this process was in the way.
  refused,         ///< The peer's host has answered that nothing listens on the port.
  silent,          ///< The peer has not answered in time.
  closed,          ///< The peer had accepted the connection, and one side has closed or reset it.
  tls_failed,      ///< TLS has failed for another reason than a certificate.
  other_protocol,  ///< The peer has sent something other than ZooKeeper's protocol.
  rejected,        ///< One side has rejected the other's certificate, so the next attempt will end in the same way.
};

/// Code should branch on `cause`. `text` is only for messages.
struct ending {
  end_cause cause = end_cause::closed;
  std::string text = "connection closed by the peer";
};

/// Translates the errno of a call on a socket.
[[nodiscard]] inline ending ending_of(int number) {
  auto cause = end_cause::unreachable;
  if (number == ENETUNREACH || number == EADDRNOTAVAIL || number == EAFNOSUPPORT) cause = end_cause::no_route;
  if (number == ECONNREFUSED) cause = end_cause::refused;
  if (number == ETIMEDOUT) cause = end_cause::silent;
  if (number == ECONNRESET || number == EPIPE) cause = end_cause::closed;
  return {cause, std::generic_category().message(number)};
}

}  // namespace zkr::wire

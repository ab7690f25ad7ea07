#pragma once

#include <cstdint>

namespace zkr::transport {

/// The levels of a transport's log lines. They have the numbers of syslog, so a lower one is more severe.
namespace severity {
inline constexpr int error = 3;
inline constexpr int warning = 4;
inline constexpr int info = 6;
inline constexpr int debug = 7;
}  // namespace severity

/// An event during the search for a server. `zkr` reacts to these events.
enum class notice : std::uint8_t {
  lookup_failed,        ///< The lookup of a host name has failed, and had not failed in this way just before.
  awaits_confirmation,  ///< The transport waits for a second server to resume a new session.
  other_protocol,       ///< A port has answered, but not in ZooKeeper's protocol.
  tls_failed,           ///< A TLS handshake has failed, for example because a certificate was rejected.
};

}  // namespace zkr::transport

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/requests/access.hpp"
#include "server/requests/digest_md5.hpp"
#include "server/requests/member_view.hpp"
#include "server/requests/session_tracker.hpp"
#include "server/state/timing.hpp"
#include "wire/messages.hpp"

namespace zkr::backend {

struct peer {
  std::string address = "127.0.0.1";  ///< Also the connection's identity in the scheme "ip".
  std::uint16_t port = 0;
};

/// Formats the peer as "127.0.0.1:41234" or "[::1]:41234".
[[nodiscard]] inline std::string client_of(const peer& from) {
  const bool six = from.address.find(':') != std::string::npos;
  return (six ? "[" + from.address + "]" : from.address) + ":" + std::to_string(from.port);
}

/// The processor's state for one connection: its session, its client's identities and its pending output.
struct connection {
  connection_id id = 0;
  backend::peer peer;
  backend::session* session = nullptr;  ///< Set from the handshake until the connection closes.
  session_id last_session = 0;          ///< The session's ID, which remains after the session is gone.
  principals who;
  member_view* sees = nullptr;       ///< The view that serves this connection's reads. Never null.
  std::unique_ptr<digest_md5> sasl;  ///< The SASL negotiation, created by its first request.
  std::string output;
  bool closing = false;  ///< No more input is read. The connection closes once its output is sent.
  bool ready = false;    ///< The connection is in the list that the processor's `take_ready` returns.

  // Statistics for the four-letter commands.
  std::int64_t established_ms = 0;
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  wire::opcode last_operation = wire::opcode::notification;
  std::int32_t last_cxid = 0;
  std::int64_t last_zxid = 0;
  std::int64_t last_response_ms = 0;
  std::uint32_t outstanding = 0;  ///< Requests whose replies have not been sent.
  timing latency;
};

}  // namespace zkr::backend

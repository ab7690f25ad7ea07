#include "server/requests/processor.hpp"
#include "server/requests/replies.hpp"

// The processor as a server of an ensemble: it applies what the leader decides. Only the simulation uses this, because
// the bundled server has no quorum protocol.
namespace zkr::backend {

void processor::begin_epoch(std::int64_t zxid) noexcept { state_.restore_zxid(zxid); }

bool processor::touch(session_id which, duration timeout, instant at) {
  session* found = sessions_.find(which);
  if (found == nullptr) return false;
  sessions_.set_timeout(*found, timeout, at.now);
  return true;
}

void processor::replay(const transaction& what, std::string_view reply, connection_id to, instant at) {
  const session_id of = what.header.session;
  const bool ends = std::holds_alternative<close_session_record>(what.record);
  if (const auto* made = std::get_if<create_session_record>(&what.record)) {
    sessions_.add(of, std::chrono::milliseconds(made->timeout_ms), at.now);
  }
  if (ends) {
    if (connection* asks = find(to)) answer(*asks, reply);
    const session* found = sessions_.find(of);
    if (connection* carrier = found != nullptr ? find(found->connection) : nullptr) close(*carrier);
  }
  event_sender events(*this, current_, what.header.zxid);
  state_.apply(what, events);
  if (ends) {
    sessions_.remove(of);
  } else if (connection* asks = find(to)) {
    answer(*asks, reply);
  }
}

void processor::answer(connection_id to, std::string_view reply) {
  if (connection* asks = find(to)) answer(*asks, reply);
}

void processor::answer(connection& to, std::string_view reply) {
  if (to.closing || reply.empty()) return;
  to.output.append(reply);
  ++to.sent;
  ++statistics_.sent;
  make_ready(to);
}

void processor::admit(connection_id which, std::string_view handshake, session_id granted, instant at) {
  connection* who = find(which);
  const auto asked = wire::decode_connect_request(handshake);
  if (who == nullptr || who->closing || !asked) return;
  const duration timeout = negotiated(asked->timeout_ms);
  session* to = granted == 0 ? nullptr : sessions_.find(granted);
  // This server may learn of the session later than the server that created it.
  if (granted != 0 && to == nullptr) to = &sessions_.add(granted, timeout, at.now);
  send_connect_reply(*who, *asked, to, timeout, at);
}

}  // namespace zkr::backend

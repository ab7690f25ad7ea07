#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/requests/processor.hpp"

namespace zkr::testing {

[[nodiscard]] inline wire::request_header header_of(std::string_view request) {
  wire::reader body(request);
  return wire::read_request_header(body);
}

/// Whether an overloaded server may reject a request of this type.
[[nodiscard]] inline bool can_be_throttled(wire::opcode type) noexcept {
  using wire::opcode;
  return type != opcode::ping && type != opcode::close_session && type != opcode::auth && type != opcode::sasl;
}

inline void reject_request(backend::processor& server, backend::connection_id to, std::int32_t xid, errc why) {
  std::string reply;
  wire::append_reply_frame(reply, {xid, server.state().last_zxid(), why}, wire::empty_reply{});
  server.answer(to, reply);
}

/// Returns a transaction for `server` that sets a znode's version and keeps its data. The result points into the znode's
/// memory.
[[nodiscard]] inline std::optional<backend::transaction> version_change(const backend::processor& server,
                                                                        std::string_view path, std::int32_t version,
                                                                        backend::instant at) {
  const auto* const found = server.state().nodes().find(path);
  if (found == nullptr) return std::nullopt;
  return backend::transaction{{.zxid = server.state().last_zxid() + 1, .time_ms = at.wall_ms},
                              backend::set_data_record{found->path, found->data, version}};
}

/// A server as the network sees it. The network collects the processor's output and closed connections after each call,
/// and whenever the server signals output.
class sim_server {
 public:
  virtual ~sim_server() = default;

  [[nodiscard]] virtual bool running() const noexcept = 0;  ///< If false, connections are refused.
  [[nodiscard]] virtual bool paused() const noexcept = 0;   ///< If true, incoming messages wait.
  [[nodiscard]] virtual const backend::processor& serving() const noexcept = 0;
  [[nodiscard]] virtual backend::processor& serving() noexcept = 0;

  /// @param rejection  The error with which the server rejects the request, or `ok`. It is `ok` unless can_be_throttled().
  virtual void receive(backend::connection_id from, const std::string& frame, errc rejection) = 0;
  /// The connection is gone on both ends.
  virtual void forget(backend::connection_id which) = 0;
  /// Expires a session as if it had timed out.
  virtual void expire(backend::session_id which) = 0;

 protected:
  sim_server() = default;
  sim_server(const sim_server&) = default;
  sim_server& operator=(const sim_server&) = default;
};

}  // namespace zkr::testing

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/requests/connection.hpp"
#include "server/state/transaction.hpp"

namespace zkr::testing {

/// A transaction that a leader has proposed, with the reply that its client gets once it is applied.
struct sim_entry {
  std::string payload;        ///< The transaction in log encoding.
  backend::transaction what;  ///< Its views point into the payload.

  // The server and connection of the requesting client. Connection 0 means that there is no client.
  std::size_t member = 0;
  backend::connection_id connection = 0;
  std::string reply = {};        ///< A whole frame.
  std::string handshake = {};    ///< The client's handshake frame, if the transaction creates a session.
  bool ends_connection = false;  ///< Another server owns the session, so the client gets no reply.

  [[nodiscard]] std::int64_t zxid() const noexcept { return what.header.zxid; }
};

using sim_log = std::vector<std::shared_ptr<const sim_entry>>;

/// A message between servers. A stream is one connection between a follower and its leader.
struct sim_message {
  enum class kind : std::uint8_t {
    hangup,  ///< The stream ends.
    // From the follower.
    follow,      ///< The stream begins.
    ack,         ///< Everything up to `zxid` is in the log.
    ping_reply,  ///< Carries `touches`.
    handshake,   ///< Forwards the handshake `frame` of `connection`.
    request,     ///< Forwards the request `frame` of `connection`.
    // From the leader.
    history,     ///< Carries the leader's `log` and `epoch`.
    proposal,    ///< Carries `entry`.
    commit,      ///< Everything up to `zxid` is committed.
    up_to_date,  ///< Like `commit`, and the follower may start serving.
    ping,
    answer,    ///< Answers the oldest request of `connection` with `frame`. If `frame` is empty, the follower answers.
    admitted,  ///< `connection` now has the session `session`, or is rejected if that is 0.
    rejected,  ///< The follower must close `connection`.
  };

  kind what = kind::hangup;
  std::uint64_t stream = 0;
  std::int64_t zxid = 0;
  std::int64_t epoch = 0;
  backend::connection_id connection = 0;
  backend::session_id session = 0;
  std::string frame = {};
  std::shared_ptr<const sim_entry> entry = {};
  sim_log log = {};
  std::map<backend::session_id, duration> touches = {};
  /// Between the leader and a follower, this names the observer for which the follower relays the message.
  std::optional<std::size_t> observer = std::nullopt;
};

}  // namespace zkr::testing

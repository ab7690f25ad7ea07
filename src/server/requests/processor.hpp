#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/requests/connection.hpp"
#include "server/requests/event_log.hpp"
#include "server/requests/member_view.hpp"
#include "server/requests/planner.hpp"
#include "server/requests/profile.hpp"
#include "server/requests/session_tracker.hpp"
#include "server/requests/watches.hpp"
#include "server/state/database.hpp"
#include "server/state/journal.hpp"
#include "server/state/timing.hpp"
#include "wire/codec.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::backend {

/// One moment on both clocks. The server core reads no clock, so its caller passes the time in.
struct instant {
  time_point now;            ///< For session timeouts.
  std::int64_t wall_ms = 0;  ///< Since 1970. For ctime, mtime and the age of TTL znodes.
};

/// Imitates a lagging server of an ensemble, for fault injection. It receives every transaction, but applies them
/// only in `catch_up`.
class lagging_member {
 public:
  /// Starts with a copy of the leader's state.
  lagging_member(const database& leader, const profile& behavior);
  lagging_member(const lagging_member&) = delete;
  lagging_member& operator=(const lagging_member&) = delete;

  void append(const transaction& what);
  /// Applies all appended transactions. `changes_of(zxid)` returns the sink for each transaction's changes.
  template <typename ChangesOf>
  void catch_up(ChangesOf changes_of) {
    for (; !missed_.empty(); missed_.pop_front()) {
      const transaction what = decoded(missed_.front());
      auto changes = changes_of(what.header.zxid);
      state_.apply(what, changes);
    }
  }

  [[nodiscard]] member_view& seen() noexcept { return seen_; }
  [[nodiscard]] const watches& watched() const noexcept { return watched_; }

 private:
  [[nodiscard]] static transaction decoded(const std::string& payload);

  database state_;
  watches watched_;
  member_view seen_{state_, watched_};
  std::deque<std::string> missed_;  ///< Transactions in log encoding, because a decoded one does not own its data.
};

/// What keeps a session alive: its client's requests, or only calls of `processor::touch`.
enum class session_touches { by_requests, by_caller };

struct processor_options {
  std::chrono::milliseconds tick_time{2000};          ///< The longest delay of a session's expiry. Must be positive.
  std::chrono::milliseconds min_session_timeout{-1};  ///< If negative, 2 ticks, as in Apache.
  std::chrono::milliseconds max_session_timeout{-1};  ///< If negative, 20 ticks.
  /// How often containers and TTL znodes are checked. Must be positive.
  std::chrono::milliseconds reap_interval{60'000};
  std::int64_t server_number = 1;     ///< The top byte of session IDs, 0 to 254.
  std::int64_t first_session_id = 0;  ///< If 0, it is derived from `server_number` and the clock.
  ttl_nodes ttl = ttl_nodes::enabled;
  quota_limits quota = quota_limits::ignored;
  compatibility compat = compatibility::v3_8;
  std::string super_digest;  ///< The superuser's "user:base64(sha1(user:password))", or "" for none.
  sasl_secrets sasl_users;   ///< The users that may authenticate with SASL. If empty, SASL is off.
  session_touches touches = session_touches::by_requests;
  bool allow_reconfig = false;  ///< If true, reconfig fails with unimplemented instead of reconfig_disabled.
  bool x509 = false;            ///< Whether clients may have certificates.
  bool require_sasl = false;    ///< Whether clients must authenticate with SASL before any other request.
  std::size_t max_watches_per_connection = 1'000'000;     ///< A connection that sets more is closed.
  std::size_t max_output_bytes = std::size_t{64} << 20U;  ///< A connection with more pending output is closed.
  /// If it is empty, a znode's sequence number is the number of children that its parent has had before.
  sequence_numbering numbering = {};
  /// Whether the server is standalone and has no data directory. A client that has seen a newer zxid than the server then
  /// saw it before the server's restart.
  bool forgets_at_restart = false;
  std::size_t max_multi_read_ops = 1000;  ///< A larger `multiRead` is rejected. With 0, there is no limit.
};

/// Counters since the start or the last reset.
struct processor_statistics {
  static constexpr std::size_t opcode_offset = 16;
  /// Indexed by opcode + opcode_offset. Types outside the range count in slot 0.
  std::array<std::uint64_t, 128> requests{};
  std::uint64_t received = 0;  ///< Frames, handshakes included.
  std::uint64_t sent = 0;      ///< Replies and events.
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t created_sessions = 0;
  std::uint64_t expired_sessions = 0;
  std::uint64_t rejected_connections = 0;
  std::uint64_t handshakes = 0;       ///< Only well-formed ones.
  std::uint64_t left_by_clients = 0;  ///< Connections that the other side closed.
  std::uint64_t failed_auths = 0;
  timing latency;  ///< From receiving a request to sending its reply.
  histogram latencies;

  [[nodiscard]] static std::size_t slot(wire::opcode type) noexcept {
    const auto at = static_cast<std::int64_t>(type) + static_cast<std::int64_t>(opcode_offset);
    return at > 0 && at < 128 ? static_cast<std::size_t>(at) : 0;
  }
};

/// The server without sockets and clocks. It takes one frame at a time and produces frames.
///
/// Each call completes its work before it returns. It applies the request, appends the resulting watch events to the
/// outputs of the watching connections, and then appends the reply to the requester's output. Output is therefore
/// always in the right order, and all calls together form one serial history.
///
/// To use it, `open` a connection, and pass each frame to `receive` without its length prefix. The first frame is the
/// handshake. Call `tick` no later than `next_tick`. After each of these calls, `take_ready` lists the connections that
/// need attention. Send their `output` (whole frames with length prefixes) and clear the string. If a connection
/// `is_closing`, send its remaining output, close it, and call `disconnect`.
///
/// It starts no threads and is not thread-safe.
class processor {
 public:
  /// @param state   The initial state. The timeouts of its sessions start now.
  /// @param log     Receives every transaction before it is applied. If null, nothing is persisted.
  /// @param events  The operator's log. May be null.
  processor(processor_options options, instant started, database state = {}, journal* log = nullptr,
            event_log* events = nullptr);
  processor(const processor&) = delete;
  processor& operator=(const processor&) = delete;

  [[nodiscard]] connection_id open(peer from, instant at);
  /// Records that the client has presented a certificate for this subject.
  void identify(connection_id which, std::string subject);
  /// Processes one frame, and returns true if the connection accepts more. Frames of closing or unknown
  /// connections are ignored.
  bool receive(connection_id from, std::string_view frame, instant at);
  /// Prefetches the znodes that the first frames of `input` name, so that their cache misses overlap. It has no other
  /// effect, whatever `input` contains. Returns the number of bytes that it examined.
  std::size_t expect(std::string_view input) const noexcept;
  /// Records that the replies to the requests in `which` have been sent.
  void answered(connection_id to, const unanswered& which, time_point now);
  /// Forgets a closed connection. Its session stays alive until it times out, and the client may reconnect.
  void disconnect(connection_id which);
  /// Expires the sessions that have timed out, and deletes containers and TTL znodes every `reap_interval`. At most
  /// `most_sessions` expire in one call. If more are due, `next_tick` returns a time in the past.
  void tick(instant at, std::size_t most_sessions = static_cast<std::size_t>(-1));
  /// The earliest time at which `tick` is known to have work.
  [[nodiscard]] std::optional<time_point> next_tick() const noexcept;

  /// Replaces `into` with the connections that need the caller's attention, each listed once, and resets the list.
  void take_ready(std::vector<connection_id>& into);
  /// Returns the connection's pending output. Call it, and use the reference, only before `disconnect`.
  [[nodiscard]] std::string& output(connection_id of);
  [[nodiscard]] bool is_closing(connection_id which) const noexcept;

  /// Deletes ephemeral znodes whose session does not exist. Call it once, after the start.
  void remove_orphans(instant at);
  /// Replaces the state. The timeouts of its sessions start now. No connection may be open.
  void restore(database state, instant at);
  /// Expires a session as if it had timed out. Returns false if the session does not exist.
  bool expire(session_id which, instant at);
  /// See `database::set_next_sequence`.
  bool set_next_sequence(std::string_view path, std::int32_t number) noexcept {
    return state_.set_next_sequence(path, number);
  }
  /// Injects lag. Connections that send their handshake from now on are served by a lagging replica. The replica
  /// catches up only when one of them writes or syncs.
  void begin_lag();
  /// Ends the lag. The replica catches up and then applies each transaction immediately. Its connections stay on it.
  void end_lag();
  /// Closes a connection silently. Its session stays alive.
  void close(connection_id which);
  /// Closes a connection because of a client error, and logs a warning.
  void give_up(connection_id which, std::string_view why);

  // Functions for a server of an ensemble (member.cpp).

  /// Makes `zxid` the last zxid, so that the next transaction follows it.
  void begin_epoch(std::int64_t zxid) noexcept;
  /// Applies a transaction that another server has created. `reply` is a whole frame for the connection `to`, and is
  /// dropped if that connection does not exist.
  void replay(const transaction& what, std::string_view reply, connection_id to, instant at);
  /// Appends a reply that another server has produced to a connection's output.
  void answer(connection_id to, std::string_view reply);
  /// Answers a handshake that another server has decided. `granted` is the session ID, or 0 for a rejection.
  void admit(connection_id which, std::string_view handshake, session_id granted, instant at);
  /// Returns the sessions that have timed out, each only once. The caller must `expire` them, but may do so later.
  [[nodiscard]] std::vector<session_id> take_expired(instant at) { return sessions_.take_expired(at.now); }
  /// Renews a session whose client was heard by another server. Returns false if the session does not exist.
  bool touch(session_id which, duration timeout, instant at);

  /// Applies new options, except those on which existing state depends: the tick, the session IDs, x509,
  /// forgets_at_restart and the compatibility profile.
  void change(processor_options options);

  // Accessors for the four-letter commands and the tests.
  [[nodiscard]] event_log& events() noexcept { return events_; }
  [[nodiscard]] const journal* log() const noexcept { return log_; }
  [[nodiscard]] std::uint64_t outstanding() const noexcept { return outstanding_; }
  [[nodiscard]] const processor_options& options() const noexcept { return options_; }
  [[nodiscard]] const profile& behavior() const noexcept { return profile_; }
  [[nodiscard]] const database& state() const noexcept { return state_; }
  [[nodiscard]] const session_tracker& sessions() const noexcept { return sessions_; }
  /// The watches of all connections except those on the lagging replica.
  [[nodiscard]] const watches& watched() const noexcept { return watches_; }
  [[nodiscard]] std::size_t watch_count() const noexcept {
    return watches_.size() + (behind_ != nullptr ? behind_->watched().size() : 0);
  }
  [[nodiscard]] const std::unordered_map<connection_id, connection>& connections() const noexcept {
    return connections_;
  }
  [[nodiscard]] const processor_statistics& statistics() const noexcept { return statistics_; }
  [[nodiscard]] processor_statistics& statistics() noexcept { return statistics_; }
  void reset_statistics() noexcept { statistics_ = {}; }
  void reset_connection_statistics() noexcept;

 private:
  struct call {
    connection& from;
    wire::request_header header;
    wire::reader body;
    instant at;
    std::size_t frame_bytes = 0;
  };
  class reply_frame;
  class event_sender;

  // processor.cpp
  void adopt_state(time_point now);
  void handle_connect(connection& who, std::string_view frame, instant at);
  void serve(connection& who, std::string_view frame, instant at);
  void dispatch(call& of);
  void reject_unknown(const call& of);
  void tell(std::string_view event, session_id of, const peer& client);
  void attach(connection& who, session& to, instant at);
  void end_session(session_id which, std::int32_t cxid, instant at);
  void close(connection& which);
  void give_up(connection& which, std::string_view why);
  void make_ready(connection& which);
  /// Closes a connection whose output exceeds the limit, because the client does not read it or has requested too much
  /// at once. Returns true if it closed the connection.
  bool close_if_over(connection& which);
  void reap(instant at);
  [[nodiscard]] connection* find(connection_id which) noexcept;
  [[nodiscard]] duration negotiated(std::int32_t timeout_ms) const noexcept;

  void send_connect_reply(connection& who, const wire::connect_request& asked, session* to, duration timeout,
                          instant at);
  void answer(connection& to, std::string_view reply);  // member.cpp

  // replies.cpp
  void reply_empty(const call& of, errc code = errc::ok);
  void reply_empty(const call& of, errc code, std::int64_t zxid);

  // reads.cpp
  void exists(call& of);
  void get_data(call& of);
  void get_acl(call& of);
  void get_children(call& of);
  void sync(call& of);
  void get_ephemerals(call& of);
  void get_all_children_number(call& of);
  void multi_read(call& of);
  void who_am_i(call& of);
  void auth(call& of);
  void sasl(call& of);
  [[nodiscard]] bool meets_sasl_requirement(const call& of) const noexcept;

  // writes.cpp
  void create(call& of);
  void remove(call& of);
  void set_data(call& of);
  void set_acl(call& of);
  void multi(call& of);
  void reconfig(call& of);
  void close_session(call& of);
  void catch_up();
  void fail_write(const call& of, errc code);
  [[nodiscard]] planner plan_for(const requester& by) noexcept {
    return {state_,
            by,
            options_.ttl,
            options_.quota,
            {.sasl = !options_.sasl_users.empty(), .x509 = options_.x509},
            events_,
            options_.numbering};
  }
  [[nodiscard]] bool fits_journal(const call& of, const transaction& what) const;
  applied commit(transaction& what, std::int64_t session, std::int32_t cxid, instant at,
                 std::vector<applied>* parts = nullptr);

  // watch_requests.cpp
  void set_watches(call& of);
  void add_watch(call& of);
  void change_watches(call& of);
  void check_watch_limit(connection& of);

  processor_options options_;
  const profile profile_;
  database state_;
  journal* log_;
  event_log silent_;
  event_log& events_;
  session_tracker sessions_;
  watches watches_{profile_};
  member_view current_{state_, watches_};
  std::unique_ptr<lagging_member> behind_;  ///< Created by the first `begin_lag`.
  bool lags_ = false;
  std::unordered_map<connection_id, connection> connections_;
  std::vector<connection_id> ready_;
  connection_id last_connection_ = 0;
  session_id next_session_;
  time_point next_reap_;
  processor_statistics statistics_;
  std::uint64_t outstanding_ = 0;  ///< Unanswered requests of all connections.
};

}  // namespace zkr::backend

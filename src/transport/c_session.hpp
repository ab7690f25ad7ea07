#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <forward_list>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "core/spinning_mutex.hpp"
#include "transport/addresses/background_resolver.hpp"
#include "transport/c_library.hpp"
#include "transport/pending_calls.hpp"
#include "transport/resolver.hpp"
#include "transport/transport.hpp"
#include "transport/zk_log.hpp"
#include "wire/messages.hpp"

namespace zkr::transport {

/// A copy of a request that owns its strings, for sending later. It supports only the requests that check_request()
/// accepts.
class owned_request {
 public:
  explicit owned_request(const wire::request& of);
  owned_request(owned_request&&) noexcept = default;
  owned_request& operator=(owned_request&&) noexcept = default;
  owned_request(const owned_request&) = delete;
  owned_request& operator=(const owned_request&) = delete;

  [[nodiscard]] const wire::request& get() const noexcept { return request_; }

 private:
  struct keeper;

  wire::request request_;
  std::forward_list<std::string> texts_;  // The elements keep their addresses when the list is moved.
};

/// A session event as the library gives it.
struct session_notice {
  session_event::kind what = session_event::kind::disconnected;
  // These members are set only for `connected`.
  std::int64_t session_id = 0;
  session_password password{};
  duration session_timeout{};
};

/// One session over libzookeeper-mt. A session_transport owns it, but timers, posted work and the library's callbacks
/// may keep it alive for longer.
///
/// Threads. The library has two for each handle. The completion thread runs completions and watchers in the order of
/// the wire, and they call the sink directly. The I/O thread runs the completions of auth requests and logs lines,
/// sometimes with the handle's lock held. These are queued, and reported from the scheduler.
///
/// Locks, in the order in which they may be taken:
///   delivery_   is held around each call of the sink, to serialize those calls;
///   c_handle::sending, and then the handle's multi_gate;
///   the library's own locks, inside its functions, because a sink may call submit();
///   mutex_      guards the state below. While it is held, only the allocator and, where noted, the scheduler are
///               called.
/// No thread waits for delivery_ while it holds mutex_ or a lock of the library, and mutex_ is not held across a
/// library function.
class c_session : public std::enable_shared_from_this<c_session> {
 public:
  /// The limit for requests in flight. The library wakes its I/O thread by writing one byte per request to a pipe, and drops
  /// the connection when that pipe is full, at 65,536 bytes.
  static constexpr std::size_t most_in_flight = 20'000;

  c_session(transport_options options, sink& reports_to, scheduler& clock, resolver names);
  ~c_session();
  c_session(const c_session&) = delete;
  c_session& operator=(const c_session&) = delete;

  [[nodiscard]] static capabilities supported() noexcept {
    return {.rearms_watches = true, .resends_auth = true, .can_leave_server = true};
  }
  result<void> open();
  errc submit(std::uint64_t id, const wire::request& of, watch_mode watch);
  result<void> set_servers(const std::string& hosts);
  bool leave_server();
  [[nodiscard]] std::vector<server_address> addresses();
  [[nodiscard]] dialer current_server();
  void close(unique_function<void()> done);
  /// Like close(), but the sink gets no further call. A transport that is destroyed without close() uses it.
  void abandon();
  /// False in a forked child, where the library's threads do not exist and its descriptors are the parent's.
  [[nodiscard]] bool is_own_process() const noexcept;

  // From the completion thread. `body` is ignored for a transaction.
  void complete(pending_call& call, errc code, const wire::reply& body, std::int64_t zxid);
  void report_session(c_handle& handle, zhandle_t* zh, const session_notice& notice);
  void report_watch(c_handle& handle, wire::event_type type, std::string_view path);
  // Any thread may call this, even with locks of the library held. The reply is reported from the scheduler.
  void note_reply(pending_call& call, errc code);

 private:
  struct noted_reply {
    pending_call* call;
    std::uint64_t ticket;
    errc code;
    time_point received;
  };
  struct held_request {
    pending_call* call;
    owned_request of;
    watch_mode watch;
  };
  struct taken_call;

  void give(pending_call& call) noexcept;
  void refuse(pending_call& call, errc code) noexcept;
  void take_back(held_request request);
  void pump();
  void change_servers();
  void report_left();
  void resolve_names();
  void on_lookup(const std::vector<server_name>& servers, const lookup_progress& progress);
  void start_first_handle();
  void report_open_failure(const error& why);
  void arm_lookup();
  [[nodiscard]] taken_call take(pending_call& call, errc code, time_point received, const wire::reply& body = {});
  void deliver(taken_call& call, const wire::reply& body, std::int64_t zxid);
  void fail(const std::vector<pending_call*>& calls, errc code);
  [[nodiscard]] std::vector<pending_call*> give_up_held(bool keep_credentials);
  void note_watch(pending_call& call, const wire::request& of, watch_mode watch);
  void forget_watches(c_handle& handle, zhandle_t* zh);
  void watch_later(watched_node at);
  void watch_again();
  void log_problems(const std::vector<std::string>& problems);
  result<void> start_handle();
  void await_replies(c_handle& handle);
  bool end_handle(std::unique_ptr<c_handle> handle, errc leftovers);
  void arm_deadline();
  void on_deadline();
  void limit_attempt(const session_event& loss);
  void replace(std::unique_ptr<c_handle> old);
  void shut_down();
  void post_drain();
  void drain();
  void report_noted();

  const transport_options options_;
  sink& sink_;
  scheduler& clock_;
  const resolver names_;
  const unsigned process_;
  const std::shared_ptr<log_queue> log_;
  std::atomic<bool> drain_posted_{false};

  std::mutex delivery_;
  bool muted_ = false;             // guarded by delivery_: the sink is not to be called any more
  duration negotiated_timeout_{};  // guarded by delivery_

  detail::spinning_mutex mutex_;  // guards all that follows
  std::condition_variable_any idle_;
  pending_calls calls_;
  c_watches watches_;
  std::size_t watching_again_ = 0;  ///< The reads in flight that restore forgotten watches.
  std::unique_ptr<c_handle> current_;
  bool busy_ = false;  // a handle is being created or replaced
  bool opened_ = false;
  bool closing_ = false;
  bool closed_ = false;
  bool settled_ = false;  // a server has answered a handshake, so the handle is never replaced again
  bool over_ = false;     // expired, or authentication failed
  bool connected_ = false;
  std::uint64_t connection_ = 0;
  scheduler::timer deadline_ = 0;
  time_point started_;  // just before zookeeper_init
  // When the latest answered request, or else the handshake, was submitted. The next handshake is certainly sent later, so
  // this time is reported as its `handshake_submitted`, which must be a lower bound. The time of the library's disconnect
  // event is no such bound, because the library may have reconnected by then.
  time_point touched_;
  std::vector<noted_reply> noted_;
  std::size_t outstanding_ = 0;  // the calls that the library has not completed, except auth requests
  bool flushed_ = false;  // the packets that the library sends by itself after a reconnect have been sent completely
  std::deque<held_request> held_;
  bool pumping_ = false;  // a thread is passing the first held request, or a new server list, to the library

  std::vector<server_name> servers_;
  std::vector<server_address> addresses_;  // empty until the first host name is resolved
  std::size_t first_address_ = 0;
  bool addresses_changed_ = false;  // the handle has an older list
  // The current server was removed from the list, so no new request is accepted until the client has left it.
  bool leaving_ = false;
  bool left_ = false;  // the client has left that server, and has not yet notified the sink
  bool looking_up_ = false;
  scheduler::timer lookup_ = 0;
};

}  // namespace zkr::transport

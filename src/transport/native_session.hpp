#pragma once

#include <atomic>
#include <mutex>

#include "core/spinning_mutex.hpp"
#include "transport/addresses/server_search.hpp"
#include "transport/send_buffer.hpp"
#include "wire/sasl.hpp"

namespace zkr::transport {

/// Begins to connect, on the scheduler's thread. The stream becomes writable when that has succeeded or failed.
using connector = std::function<std::shared_ptr<wire::stream>(const server_address& to)>;

/// The clock, the network and the name server of a session. The simulation replaces these, and runs the same session.
struct session_environment {
  scheduler& clock;
  connector connect;  ///< If it is empty, open() fails.
  resolver names = {};
  std::function<std::uint32_t()> random;  ///< Returns any number, for the jitter of reconnects.
  std::function<decltype(resolve_in_background)> start_lookups = resolve_in_background;
};

/// Performs the I/O of one session, while `protocol`, `server_search` and `send_buffer` make the decisions. A closing
/// session may outlive its transport.
///
/// Threads. Only the scheduler's thread opens, reads and closes connections, and calls the sink. Any thread may send requests.
///
/// Locks. delivery_ is held around each call of the sink. mutex_ is never held during I/O or a call of the sink. Only the
/// scheduler's thread changes link_ and the connection state in protocol_, so that thread may read them without mutex_.
class native_session final : public std::enable_shared_from_this<native_session> {
 public:
  native_session(const transport_options& options, sink& reports_to, session_environment here);
  ~native_session() { mailbox_->close(); }
  native_session(const native_session&) = delete;
  native_session& operator=(const native_session&) = delete;

  result<void> open();
  errc submit(std::uint64_t id, const wire::request& of, watch_mode watch);
  bool leave_server();
  [[nodiscard]] dialer current_server();
  [[nodiscard]] std::vector<server_address> addresses() const;
  result<void> set_servers(const std::string& hosts);
  /// Closes the session, and then calls `done` on the scheduler's thread. It waits up to 1.5 s for the server's reply.
  void close(unique_function<void()> done);
  /// Like close(), but the sink gets no further call.
  void abandon();
  [[nodiscard]] bool is_own_process() const noexcept;
  [[nodiscard]] capabilities supported() const noexcept;

 private:
  /// enter() asserts the transitions.
  enum class phase : std::uint8_t {
    created,         ///< open() has not been called.
    waiting,         ///< There is no connection. The session waits for a lookup, or pauses between attempts.
    connecting,      ///< An attempt waits for its TCP connection or for the handshake response.
    authenticating,  ///< The handshake has succeeded. The sink learns of that only after the SASL authentication, if any.
    ready,           ///< submit() accepts requests.
    ended,           ///< The session has expired, or its authentication has failed.
    closing,         ///< The session waits for the reply to closeSession.
    closed,
  };

  /// A connection, or an attempt at one.
  struct connection {
    server_address to;
    time_point began;
    time_point deadline;                      ///< For the handshake response or the next SASL reply.
    std::shared_ptr<wire::stream> wire;       ///< It is set once, before anything is sent.
    std::string partial_frame;                ///< The received bytes that are not a whole frame yet.
    std::shared_ptr<wire::sasl_login> login;  ///< It is set during the SASL authentication.
    session_event connected_event;            ///< The sink gets it when the phase becomes `ready`.
    bool has_sent_handshake = false;

    // Guarded by the session's mutex.
    bool is_unlisted = false;  ///< The server was removed from the list. The session leaves it after the last reply.
    send_buffer out;
  };

  /// Passes work from other threads to the scheduler, which may be destroyed while those threads are still busy.
  struct mailbox {
    std::mutex mutex;
    scheduler* clock = nullptr;  ///< Guarded by `mutex`. It is null after close().

    void post(unique_function<void()> work) {
      if (const std::scoped_lock lock(mutex); clock != nullptr) clock->post(std::move(work));
    }
    void close() {
      const std::scoped_lock lock(mutex);
      clock = nullptr;
    }
  };

  using link = std::shared_ptr<connection>;
  using loss = server_search::loss;
  using cause = wire::end_cause;
  using handlers = std::vector<unique_function<void()>>;

  // native_session.cpp. All but the first two run on the scheduler's thread.
  void enter(phase next);
  void detach_sink();
  /// Returns sink::lease_ends(), and also passes sink::pace() to `search_`.
  time_point lease_ends();
  void log(int level, const std::string& line);
  void notify(notice what, const std::string& line);
  void log_lookup_problems(const std::vector<std::string>& problems);
  void log_stranger(int level, const server_address& at);
  void report_trouble();
  void resolve_names();
  void on_lookup(const std::vector<server_name>& servers, const lookup_progress& progress);
  void connect();
  void on_attempt_overdue();
  void on_late_reply(const connection* from);
  void on_handshake(std::string_view frame);
  void log_in_on_thread(unique_function<wire::sasl_step(wire::sasl_login&)> step);
  void on_login_step(const wire::sasl_step& next);
  void on_login_reply(const protocol::arrival& what);
  void leave_if_unlisted();
  void lose_connection(const wire::ending& why, loss how = loss::failed);
  [[nodiscard]] bool apply_vote();
  void end(session_event why);
  void begin_closing(unique_function<void()> done);
  void finish_closing();
  std::deque<protocol::pending_request> drop_link(phase next);
  void drop_overdue();
  void set_timer(time_point at, void (*then)(native_session&));
  void stop_timer();
  void watch_deadlines();
  void on_deadline();

  // native_session_io.cpp. The first three run on any thread. Those that take `lock` release it.
  void send_soon(const link& on, time_point now, std::unique_lock<detail::spinning_mutex> lock);
  void flush(const link& on, std::unique_lock<detail::spinning_mutex> lock);
  [[nodiscard]] unique_function<void()> flush_task(const link& on, send_buffer::trigger which);
  void send_own(const wire::request& of);
  void wait_readable();
  void wait_writable();
  void read();
  [[nodiscard]] bool process_frames(const link& on, std::string_view& received);
  void on_frame(std::string_view frame);
  void on_arrival(const protocol::arrival& what, time_point now);

  [[nodiscard]] bool is_over() const noexcept { return phase_ >= phase::ended; }
  template <typename Work>
  auto locked(Work&& work) const {
    const std::scoped_lock lock(mutex_);
    return work();
  }
  template <typename Call>
  void to_sink(Call&& call) {
    if (const std::scoped_lock delivering(delivery_); sink_ != nullptr) call(*sink_);
  }

  const transport_options options_;
  const session_environment here_;
  const unsigned process_;
  const std::shared_ptr<mailbox> mailbox_ = std::make_shared<mailbox>();

  std::recursive_mutex delivery_;
  sink* sink_;  // guarded by delivery_; null when the sink must get no further call

  mutable detail::spinning_mutex mutex_;       // guards the next four members
  std::atomic<phase> phase_ = phase::created;  // reading it needs no lock
  protocol protocol_{options_};
  server_search search_{options_, protocol_};
  link link_;  // null in the phases `created`, `waiting`, `ended` and `closed`

  // Only the scheduler's thread uses the rest.
  std::vector<link> overdue_;  // abandoned attempts, which stay open only to show whether their servers are slow
  bool was_ever_ready_ = false;
  bool has_paused_ = false;  // A round of attempts has failed since the last connection. Further rounds are not logged.
  bool has_logged_tls_ = false;  // A TLS failure was logged although `has_paused_` is set.
  scheduler::timer timer_ = 0;
  std::uint64_t timer_generation_ = 0;
  // The callbacks of close(). They may own the session, so a strong pointer here would form a cycle. The timer of the phase
  // `closing` owns them instead, so that they are freed even if the scheduler is destroyed before that timer fires.
  std::weak_ptr<handlers> close_handlers_;
};

}  // namespace zkr::transport

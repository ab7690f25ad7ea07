#include "client/lease/tick_probe.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <list>
#include <set>
#include <string>
#include <vector>

#include "wire/codec.hpp"
#include "wire/frame.hpp"
#include "wire/stream.hpp"

namespace zkr::detail {
namespace {

/// Its timer owns it. Destroying it closes its connections, which drops their handlers.
class tick_probe : public std::enable_shared_from_this<tick_probe> {
 public:
  tick_probe(transport::dialer dial, scheduler& clock, duration timeout, std::optional<duration> tick,
             unique_function<void(tick_verdict)> done)
      : dial_(std::move(dial)), clock_(clock), timeout_(timeout), tick_(tick), done_(std::move(done)) {}
  tick_probe(const tick_probe&) = delete;
  tick_probe& operator=(const tick_probe&) = delete;
  ~tick_probe() { close_all(); }

  void start() { tick_ ? ask_mode() : ask_configuration(); }

 private:
  using kind = tick_verdict::kind;
  using milliseconds = std::chrono::milliseconds;

  static constexpr duration reply_timeout = std::chrono::seconds(3);
  static constexpr int attempts_per_session = 16;
  static constexpr int measuring_sessions = 9;
  static constexpr std::size_t max_reply_bytes = std::size_t{64} << 10U;

  struct connection {
    std::shared_ptr<wire::stream> stream;
    std::string received = {};
    std::function<void(connection&, const wire::connect_reply&)> on_handshake = {};
    std::function<void(connection&)> on_closed = {};
  };

  // ---- what the server tells ----

  void ask_configuration() {
    const auto read = [this](const std::string& text) {
      constexpr std::string_view key = "\ntickTime=";
      const auto at = text.find(key);
      std::int32_t ms = 0;
      if (at != std::string::npos) std::from_chars(text.data() + at + key.size(), text.data() + text.size(), ms);
      if (ms > 0) tick_ = milliseconds(ms);
      if (tick_ && *tick_ <= timeout_ / 2) return finish(kind::sound);
      if (!tick_ && timeout_ >= presumed_two_ticks) return finish(text.empty() ? kind::unknown : kind::sound);
      ask_mode();
    };
    ask("conf", read);
  }

  void ask_mode() {
    ask("srvr", [this](const std::string& text) {
      if (text.find("Mode: standalone") != std::string::npos || text.starts_with("ClickHouse Keeper"))
        return finish(kind::sound);
      tick_ ? finish(kind::too_short) : measure();
    });
  }

  // ---- the measurement: sessions expire only at multiples of the tick ----

  void measure() {
    measured_since_ = clock_.now();
    measure_step(0);
  }

  void measure_step(int step) {
    const auto interval = timeout_ / 8;
    const auto due = measured_since_ + step * interval;
    if (clock_.now() > due + interval)
      return finish(kind::unknown);  // this process was paused, so its times mean nothing
    if (step < measuring_sessions) open_silent_session(due + interval, attempts_per_session);
    // With a tick of T/2, the last session expires at most 3/4 T after its own timeout.
    if (due > measured_since_ + shortest_timeout_.value_or(timeout_) + 2 * timeout_)
      return finish(undisturbed_sessions_ == measuring_sessions ? kind::too_short : kind::unknown);
    set_timer(due + interval, [this, step] { measure_step(step + 1); });
  }

  /// Each server expires its local sessions at its own ticks. Behind a balancer, all sessions must therefore come from one server.
  void open_silent_session(time_point latest, int attempts) {
    const auto opened = clock_.now();
    if (attempts == 0 || (opened > latest && servers_.size() > 1)) return;
    handshake(1).on_handshake = [this, opened, latest, attempts](connection& on, const wire::connect_reply& session) {
      if (session.timeout_ms <= 0) return;
      const auto server = static_cast<std::uint64_t>(session.session_id) >> 56U;
      if (servers_.empty()) measured_server_ = server;
      servers_.insert(server);
      if (server != measured_server_) return open_silent_session(latest, attempts - 1);
      ++undisturbed_sessions_;
      shortest_timeout_ = std::min<duration>(milliseconds(session.timeout_ms), timeout_);
      on.on_closed = [this, due = opened + milliseconds(session.timeout_ms), id = session.session_id,
                      password = std::string(session.password)](connection&) {
        confirm_expiry({due, clock_.now()}, id, password);
      };
    };
  }

  /// A server also closes a connection that is merely idle. Only one of a balancer's servers would resume a local session.
  void confirm_expiry(observed_expiry at, std::int64_t id, const std::string& password) {
    --undisturbed_sessions_;
    const auto unconfirmed = std::make_shared<std::size_t>(2 * servers_.size() - 1);
    for (auto left = *unconfirmed; left > 0; --left) {
      handshake(1, id, password).on_handshake = [this, at, unconfirmed](connection&, const wire::connect_reply& again) {
        if (again.timeout_ms > 0 || --*unconfirmed > 0) return;
        ++undisturbed_sessions_;
        note_expiry(at);
      };
    }
  }

  void note_expiry(observed_expiry at) {
    const bool fits = std::any_of(expiries_.begin(), expiries_.end(), [&](observed_expiry other) {
      return shows_short_tick(other, at, timeout_) || shows_short_tick(at, other, timeout_);
    });
    expiries_.push_back(at);
    if (fits) finish(kind::sound);
  }

  // ---- connections ----

  /// The text is empty if the server does not reply.
  void ask(const char* command, const std::function<void(const std::string&)>& then) {
    auto& on = connect(command);
    on.on_closed = [then](connection& closed) { then(closed.received); };
    set_timer(clock_.now() + reply_timeout, [&on] { end(on); });
  }

  connection& handshake(std::int32_t timeout_ms, std::int64_t id = 0,
                        const std::string& password = std::string(16, '\0')) {
    std::string request;
    wire::append_connect_request_frame(
        request, {.timeout_ms = timeout_ms, .session_id = id, .password = password, .read_only = false});
    return connect(std::move(request));
  }

  connection& connect(std::string request) {
    auto& on = connections_.emplace_back(connection{dial_()});
    send(on, std::move(request));
    return on;
  }

  void send(connection& on, std::string rest) {
    on.stream->when_writable([weak = weak_from_this(), &on, rest = std::move(rest)] {
      const auto self = weak.lock();
      if (!self) return;
      const auto sent = on.stream->write(rest);
      sent.over || sent.bytes == rest.size() ? self->receive(on) : self->send(on, rest.substr(sent.bytes));
    });
  }

  void receive(connection& on) {
    std::array<char, 1024> buffer{};
    wire::stream::progress got;
    do {
      got = on.stream->read(buffer.data(), buffer.size());
      on.received.append(buffer.data(), got.bytes);
      got.over = got.over || on.received.size() > max_reply_bytes;
    } while (got.bytes > 0 && !got.over);
    if (const auto first = wire::split_frame(on.received, max_reply_bytes);
        on.on_handshake && first.status == wire::frame_status::complete) {
      const auto then = std::exchange(on.on_handshake, nullptr);
      if (const auto reply = wire::decode_connect_reply(first.frame)) then(on, *reply);
      got.over = got.over || !on.on_closed;  // Only a measured session needs its connection after the handshake.
    }
    if (!done_) return;
    if (got.over) return end(on);
    on.stream->when_readable([weak = weak_from_this(), &on] {
      if (const auto self = weak.lock()) self->receive(on);
    });
  }

  static void end(connection& on) {
    on.stream->close();
    if (const auto then = std::exchange(on.on_closed, nullptr)) then(on);
  }

  void close_all() {
    for (auto& one : connections_) one.stream->close();
  }

  void set_timer(time_point at, unique_function<void()> work) {
    clock_.cancel(std::exchange(
        timer_, clock_.schedule(at, [self = shared_from_this(), number = ++timers_, work = std::move(work)]() mutable {
          if (self->done_ && self->timers_ == number) work();
        })));
  }

  void finish(kind verdict) {
    close_all();
    clock_.cancel(timer_);
    std::exchange(done_, nullptr)({verdict, tick_});
  }

  const transport::dialer dial_;
  scheduler& clock_;
  const duration timeout_;
  std::optional<duration> tick_;
  unique_function<void(tick_verdict)> done_;
  std::list<connection> connections_;
  scheduler::timer timer_ = 0;
  int timers_ = 0;

  time_point measured_since_;
  std::set<std::uint64_t> servers_;  ///< The top byte of a session ID names its server.
  std::uint64_t measured_server_ = 0;
  std::optional<duration> shortest_timeout_;
  int undisturbed_sessions_ = 0;
  std::vector<observed_expiry> expiries_;
};

}  // namespace

bool shows_short_tick(observed_expiry first, observed_expiry second, duration session_timeout) noexcept {
  // Whatever the delays, these are different ticks, and less than T apart.
  if (second.due <= first.seen || second.seen - first.due >= session_timeout) return false;
  // Some multiple of every tick up to T/2 lies between T/4 and T/2. The limits allow for jitter and a fast clock.
  const auto apart = second.seen - first.seen;
  return apart >= session_timeout / 5 && apart <= session_timeout * 9 / 16;
}

void probe_tick(transport::dialer dial, scheduler& clock, duration session_timeout, std::optional<duration> stated_tick,
                unique_function<void(tick_verdict)> done) {
  if (!dial) return clock.post([done = std::move(done)]() mutable { done({}); });
  clock.post([probe = std::make_shared<tick_probe>(std::move(dial), clock, session_timeout, stated_tick,
                                                   std::move(done))] { probe->start(); });
}

}  // namespace zkr::detail

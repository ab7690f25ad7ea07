#include "client/lease/tick_probe.hpp"

#include <array>
#include <charconv>
#include <string>

#include "wire/stream.hpp"

namespace zkr::detail {
namespace {

/// Finds out the servers' tickTime. The probe's timer owns this object. Destroying it closes the connection and drops the handlers.
class tick_probe : public std::enable_shared_from_this<tick_probe> {
 public:
  tick_probe(transport::dialer dial, scheduler& clock, duration timeout, std::optional<duration> tick,
             unique_function<void(tick_verdict)> done)
      : dial_(std::move(dial)), clock_(clock), timeout_(timeout), tick_(tick), done_(std::move(done)) {}
  tick_probe(const tick_probe&) = delete;
  tick_probe& operator=(const tick_probe&) = delete;
  ~tick_probe() {
    if (stream_) stream_->close();
  }

  void start() { tick_ ? ask("srvr", &tick_probe::on_mode) : ask("conf", &tick_probe::on_configuration); }

 private:
  using kind = tick_verdict::kind;
  static constexpr duration reply_timeout = std::chrono::seconds(3);
  static constexpr std::size_t max_reply_bytes = std::size_t{64} << 10U;

  void on_configuration(const std::string& text) {
    constexpr std::string_view key = "\ntickTime=";
    const auto at = text.find(key);
    std::int32_t ms = 0;
    if (at != std::string::npos) std::from_chars(text.data() + at + key.size(), text.data() + text.size(), ms);
    if (ms > 0) tick_ = std::chrono::milliseconds(ms);
    if (tick_ && *tick_ <= timeout_ / 2) return finish(kind::sound);
    if (!tick_ && timeout_ >= presumed_two_ticks) return finish(text.empty() ? kind::unknown : kind::sound);
    has_replied_ = !text.empty() && text.find("not currently serving") == std::string::npos;
    ask("srvr", &tick_probe::on_mode);
  }

  void on_mode(const std::string& text) {
    if (text.find("Mode: standalone") != std::string::npos || text.starts_with("ClickHouse Keeper"))
      return finish(kind::sound);
    if (tick_) return finish(kind::too_short);
    finish(has_replied_ && text.find("Mode: ") != std::string::npos ? kind::untold : kind::unknown);
  }

  /// `then` receives an empty text if the server does not reply.
  void ask(const char* command, void (tick_probe::*then)(const std::string&)) {
    stream_ = dial_();
    then_ = then;
    timer_ = clock_.schedule(clock_.now() + reply_timeout, [self = shared_from_this(), asked = stream_] {
      if (self->stream_ == asked) self->end_reply();
    });
    send(command);
  }

  void send(std::string rest) {
    stream_->when_writable([weak = weak_from_this(), rest = std::move(rest)] {
      const auto self = weak.lock();
      if (!self) return;
      const auto sent = self->stream_->write(rest);
      sent.over || sent.bytes == rest.size() ? self->receive() : self->send(rest.substr(sent.bytes));
    });
  }

  void receive() {
    std::array<char, 1024> buffer{};
    wire::stream::progress got;
    do {
      got = stream_->read(buffer.data(), buffer.size());
      received_.append(buffer.data(), got.bytes);
      if (got.over || received_.size() > max_reply_bytes) return end_reply();
    } while (got.bytes > 0);
    stream_->when_readable([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->receive();
    });
  }

  void end_reply() {
    std::exchange(stream_, nullptr)->close();
    clock_.cancel(timer_);
    (this->*then_)(std::exchange(received_, {}));
  }

  void finish(kind verdict) { done_({verdict, tick_}); }

  const transport::dialer dial_;
  scheduler& clock_;
  const duration timeout_;
  std::optional<duration> tick_;
  unique_function<void(tick_verdict)> done_;
  bool has_replied_ = false;  ///< `conf` has got a reply other than "not currently serving".
  std::shared_ptr<wire::stream> stream_;
  std::string received_;
  void (tick_probe::*then_)(const std::string&) = nullptr;
  scheduler::timer timer_ = 0;
};

}  // namespace

void probe_tick(transport::dialer dial, scheduler& clock, duration session_timeout, std::optional<duration> stated_tick,
                unique_function<void(tick_verdict)> done) {
  if (!dial) return clock.post([done = std::move(done)]() mutable { done({}); });
  clock.post([probe = std::make_shared<tick_probe>(std::move(dial), clock, session_timeout, stated_tick,
                                                   std::move(done))] { probe->start(); });
}

}  // namespace zkr::detail

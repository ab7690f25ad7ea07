#include "client/core/session_closer.hpp"

#include <atomic>
#include <utility>

#include "client/session/close_policy.hpp"

namespace zkr::detail {
namespace {

/// Sends one request to close a session. Until close() is called, the timer's callback keeps this object alive. After
/// that, the callback that was passed to transport::close() keeps it alive.
class session_closer final : public transport::sink, public std::enable_shared_from_this<session_closer> {
 public:
  session_closer(std::shared_ptr<client_core> core, const transport::factory& make, const second_close& plan,
                 bool may_be_rejected, unique_function<void(bool)> done)
      : core_(std::move(core)),
        auth_(plan.auth),
        may_be_rejected_(may_be_rejected),
        done_(std::move(done)),
        transport_(make(plan.transport, *this, core_->runtime().clock())) {}

  void start(time_point last_attempt) {
    core_->dispatch().work().add(&work_count::counts::transports);
    timer_ = core_->runtime().clock().schedule(last_attempt, [self = shared_from_this()] { self->close(); });
    if (!transport_->open()) close();
  }

 private:
  void on_session_event(const transport::session_event& event) override {
    using kind = transport::session_event::kind;
    if (event.what == kind::expired) has_ended_ = true;
    if (event.what == kind::connected) {
      for (const auto& one : auth_) {
        const wire::auth_request request{.scheme = one.scheme, .credentials = one.credentials};
        (void)transport_->submit(0, request, transport::watch_mode::none);
      }
    }
    close();
  }
  void on_open_failed(const error& /*why*/) override { close(); }
  void on_close_confirmed() override {
    if (!may_be_rejected_ || transport_->supported_features().exact_close) has_ended_ = true;
  }
  void on_watch_event(const transport::watch_event& /*event*/) override {}
  void on_reply(std::uint64_t /*id*/, errc /*code*/, const wire::reply& /*body*/,
                const transport::reply_info& /*info*/) override {}
  void on_log(int /*level*/, std::string_view /*line*/) override {}

  void close() {
    if (is_closing_.exchange(true)) return;
    core_->runtime().reaper().execute([self = shared_from_this()]() mutable {
      if (const auto timer = self->timer_.load(); timer != 0) self->core_->runtime().clock().cancel(timer);
      auto& closing = *self->transport_;
      closing.close([self = std::move(self)] {
        self->done_(self->has_ended_);
        self->core_->dispatch().work().finish(&work_count::counts::transports);
      });
    });
  }

  const std::shared_ptr<client_core> core_;
  const std::vector<auth_entry> auth_;
  const bool may_be_rejected_;  // The request lacks credentials that the server may need.
  unique_function<void(bool)> done_;
  std::atomic<scheduler::timer> timer_ = 0;  // Atomic, because the timer may fire before start() stores its ID.
  std::atomic<bool> is_closing_ = false;
  bool has_ended_ = false;
  const std::unique_ptr<transport::transport> transport_;
};

}  // namespace

void close_again(std::shared_ptr<client_core> core, const transport::factory& make, const second_close& plan,
                 unique_function<void(bool)> done) {
  const bool has_credentials = !plan.auth.empty() || plan.transport.login || plan.transport.kerberos;
  if (!has_credentials || !closes_anonymously(plan.requests)) {
    return std::make_shared<session_closer>(std::move(core), make, plan, false, std::move(done))
        ->start(plan.last_attempt);
  }
  auto anonymous = plan;
  anonymous.auth.clear();
  drop_login(anonymous.transport);
  auto retry = [core, &make, next = plan, done = std::move(done)](bool has_ended) mutable {
    if (has_ended || core->runtime().clock().now() >= next.last_attempt) return done(has_ended);
    ++next.requests;
    close_again(core, make, next, std::move(done));
  };
  std::make_shared<session_closer>(std::move(core), make, anonymous, true, std::move(retry))->start(plan.last_attempt);
}

}  // namespace zkr::detail

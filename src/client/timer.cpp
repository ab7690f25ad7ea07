#include "zkrecipes/timer.hpp"

#include <cstdint>
#include <map>
#include <utility>

#include "client/core/access.hpp"

namespace zkr {
namespace detail {

/// The pending waits of one timer, which fail when the client is closed. Its members are used only on the inner strand.
class timer_state final : public session_listener, public std::enable_shared_from_this<timer_state> {
 public:
  explicit timer_state(const operations& client) : client_(client), core_(recipe_access::core(client)) {}

  /// `done` runs on the inner strand, or inside this call if there is no client.
  void start(time_point at, handler<void> done, call_options wait) {
    if (!recipe_access::core(client_)) return done(error(errc::closed, name));
    core_->inner_strand()->run([self = shared_from_this(), at, done = std::move(done),
                                wait = std::move(wait)]() mutable { self->add(at, std::move(done), wait); });
  }

  void on_session(const session_info& info, errc) override {
    if (info.state != session_state::closed) return;
    for (const auto& [id, one] : std::map(pending_)) {
      if (const auto finish = one.finish.lock()) (*finish)(error(errc::closed, name));
    }
  }

 private:
  static constexpr std::string_view name = "timer";

  struct pending {
    std::weak_ptr<handler<void>> finish;  ///< The scheduled task owns it.
    scheduler::timer scheduled = 0;
  };

  void add(time_point at, handler<void> done, const call_options& wait) {
    if (core_->closed()) return done(error(errc::closed, name));
    if (wait.stop.stop_requested()) return done(error(errc::cancelled, name));
    if (!std::exchange(listens_, true)) core_->listen(shared_from_this());
    const auto id = ++last_id_;
    auto ended = [self = shared_from_this(), id, done = std::move(done)](result<void> how) mutable {
      self->core_->runtime().clock().cancel(self->pending_.extract(id).mapped().scheduled);
      done(std::move(how));
    };
    recipes::limit(client_, name, std::move(ended), wait, [&](handler<void> limited) {
      const auto finish = std::make_shared<handler<void>>(std::move(limited));
      auto fire = [strand = core_->inner_strand(), finish] { strand->run([finish] { (*finish)({}); }); };
      pending_[id] = {finish, core_->runtime().clock().schedule(at, std::move(fire))};
    });
  }

  const operations client_;
  const std::shared_ptr<client_core> core_;
  std::map<std::uint64_t, pending> pending_;
  std::uint64_t last_id_ = 0;
  bool listens_ = false;
};

void start_wait(const operations& client, duration span, handler<void> done, call_options wait) {
  std::make_shared<timer_state>(client)->start(deadline_after(recipes::clock_now(client), span), std::move(done),
                                               std::move(wait));
}

}  // namespace detail

timer::timer(operations client) : client_(std::move(client)), state_(std::make_shared<detail::timer_state>(client_)) {}

time_point timer::now() const noexcept { return recipes::clock_now(client_); }

result<void> timer::wait_for(time_limit span, call_options wait) const {
  return wait_until(span ? deadline_after(now(), *span) : no_deadline, std::move(wait));
}

void timer::async_wait_for(time_limit span, handler<void> done, call_options wait) const {
  async_wait_until(span ? deadline_after(now(), *span) : no_deadline, std::move(done), std::move(wait));
}

result<void> timer::wait_until(time_point at, call_options wait) const {
  return recipes::block_on<void>(client_, "timer",
                                 [&](handler<void> done) { state_->start(at, std::move(done), std::move(wait)); });
}

void timer::async_wait_until(time_point at, handler<void> done, call_options wait) const {
  if (!state_) return done(error(errc::closed, "timer"));  // The timer was moved from.
  state_->start(at, recipes::on_handlers(client_, std::move(done)), std::move(wait));
}

}  // namespace zkr

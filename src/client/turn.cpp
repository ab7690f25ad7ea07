#include "zkrecipes/turn.hpp"

#include <atomic>
#include <optional>
#include <stop_token>
#include <utility>

#include "client/core/access.hpp"
#include "zkrecipes/expect.hpp"

namespace zkr::recipes {
namespace {

/// Owns the grant behind the result of make_term(), and ends that result early. The result's state keeps it alive.
class term_guard : public std::enable_shared_from_this<term_guard> {
 public:
  term_guard(grant of, time_limit grace)
      : held_(std::move(of)), core_(recipe_access::core(detail::grant_access::state(held_)->client())), grace_(grace) {}

  [[nodiscard]] const grant& held() const noexcept { return held_; }

  void watch(const std::shared_ptr<detail::grant_state>& derived, const call_options& until) {
    derived_ = derived;
    if (until.timeout) timeout_ = after(*until.timeout, &term_guard::warn);
    on_stop_.emplace(until.stop, stopper{this});
  }

  void release(handler<void> done) {
    for (const scheduler::timer one : {timeout_, grace_timer_.load()}) {
      if (one != 0) core_->runtime().loss_clock().cancel(one);
    }
    (void)detail::grant_access::state(held_)->release(std::move(done));
  }

 private:
  struct stopper {
    term_guard* of;
    void operator()() const {
      if (!of->core_->forked()) of->after(duration::zero(), &term_guard::warn);
    }
  };

  /// Schedules a step on the loss thread, on which the tokens of every grant fire.
  scheduler::timer after(duration span, void (term_guard::*step)(detail::grant_state&)) {
    auto& clock = core_->runtime().loss_clock();
    return clock.schedule(deadline_after(clock.now(), span), [weak = weak_from_this(), step] {
      const auto self = weak.lock();
      const auto derived = self ? self->derived_.lock() : nullptr;
      if (derived && !derived->released()) ((*self).*step)(*derived);
    });
  }

  void warn(detail::grant_state& derived) {
    if (std::exchange(warned_, true)) return;
    if (grace_) grace_timer_ = after(*grace_, &term_guard::end);
    derived.warn();
  }

  void end(detail::grant_state& derived) {  // NOLINT(readability-convert-member-functions-to-static): it is a step
    derived.end();
    derived.lose();
  }

  grant held_;
  const std::shared_ptr<detail::client_core> core_;
  const time_limit grace_;
  std::weak_ptr<detail::grant_state> derived_;
  scheduler::timer timeout_ = 0;
  std::atomic<scheduler::timer> grace_timer_ = 0;
  bool warned_ = false;                                 // used only on the loss thread
  std::optional<std::stop_callback<stopper>> on_stop_;  // last, because its destructor waits for a running callback
};

}  // namespace

std::shared_ptr<detail::grant_state> make_turn(const grant& of, unique_function<void(handler<void>)> given_back,
                                               unique_function<void()> on_loss) {
  const auto& base = detail::grant_access::state(of);
  auto back = std::make_shared<unique_function<void(handler<void>)>>(std::move(given_back));
  auto derived = std::make_shared<detail::grant_state>(
      base,
      [back = std::move(back)](release_of, handler<void> done) {
        auto once = std::move(*back);
        once(std::move(done));
      },
      std::move(on_loss));
  base->set_derived(derived);
  return derived;
}

grant make_term(grant of, const call_options& until, time_limit grace, unique_function<void()> on_released) {
  ZKRECIPES_EXPECT(of.valid());
  const bool is_plain = !until.timeout && !until.stop.stop_possible() && !on_released;
  if (is_plain || detail::grant_access::state(of)->forked()) return of;
  const auto guard = std::make_shared<term_guard>(std::move(of), grace);
  auto given_back = [guard, on_released = std::move(on_released)](handler<void> done) mutable {
    guard->release(std::move(done));
    on_released();
  };
  auto turn = make_turn(guard->held(), std::move(given_back), {});
  guard->watch(turn, until);
  return grant(std::move(turn));
}

}  // namespace zkr::recipes

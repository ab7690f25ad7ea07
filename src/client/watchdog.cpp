#include "zkrecipes/watchdog.hpp"

#include <utility>

#include "client/grant_limit.hpp"
#include "core/either_stop.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/timer.hpp"

namespace zkr {
namespace detail {

struct watchdog_state {
  duration timeout;
  std::shared_ptr<grant_limit> leader;
  /// With watchdog_scope::always, this is the same object as `leader`. Otherwise only watchdog::fail() makes it pass.
  std::shared_ptr<grant_limit> candidate;

  void restart_timeout() const noexcept { leader->move_to(deadline_after(leader->now(), timeout)); }
};

struct watchdog_access {
  static const watchdog_state& state(const watchdog& of) noexcept { return *of.state_; }
};

void await_health(const operations& client, const watchdog& health, bool healthy, handler<void> done,
                  call_options wait) {
  auto& limit = *watchdog_access::state(health).candidate;
  auto wake = std::make_unique<either_stop>(wait.stop, limit.changed());
  if (limit.has_passed() != healthy) return done({});
  const auto began = recipes::clock_now(client);
  const auto until = healthy ? no_deadline : limit.until().load();
  const call_options round{.timeout = wait.timeout, .stop = wake->token()};
  auto woken = [client, health, healthy, began, done = std::move(done), wait = std::move(wait),
                wake = std::move(wake)](const result<void>& how) mutable {
    const bool is_change = how || (how.error().code() == errc::cancelled && !wait.stop.stop_requested());
    if (!is_change) return done(how);
    if (wait.timeout) *wait.timeout -= recipes::clock_now(client) - began;
    await_health(client, health, healthy, std::move(done), std::move(wait));
  };
  start_wait(client, until == no_deadline ? duration::max() : until - began, std::move(woken), round);
}

grant make_watched(grant of, const watchdog& health) {
  const auto& state = watchdog_access::state(health);
  if (state.candidate != state.leader) {
    state.restart_timeout();
    if (state.candidate->has_passed()) state.leader->move_to(grant_limit::passed);
  }
  return make_limited(std::move(of), state.leader);
}

}  // namespace detail

watchdog::watchdog(const operations& client, duration timeout, watchdog_scope scope) {
  auto leader = std::make_shared<detail::grant_limit>(client, deadline_after(recipes::clock_now(client), timeout));
  auto candidate =
      scope == watchdog_scope::always ? leader : std::make_shared<detail::grant_limit>(client, no_deadline);
  state_ = std::make_shared<detail::watchdog_state>(
      detail::watchdog_state{timeout, std::move(leader), std::move(candidate)});
}

void watchdog::feed() const noexcept {
  if (!state_) return;
  state_->restart_timeout();
  if (state_->candidate != state_->leader) state_->candidate->move_to(no_deadline);
}

void watchdog::fail() const noexcept {
  if (!state_) return;
  state_->candidate->move_to(detail::grant_limit::passed);  // make_watched() relies on this order
  state_->leader->move_to(detail::grant_limit::passed);
}

bool watchdog::healthy() const noexcept { return !state_ || !state_->candidate->has_passed(); }

time_limit watchdog::timeout() const noexcept { return state_ ? time_limit(state_->timeout) : std::nullopt; }

}  // namespace zkr

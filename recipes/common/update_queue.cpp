#include "recipes/common/update_queue.hpp"

#include <exception>
#include <limits>

#include "recipes/common/update_loop.hpp"

namespace zkr::recipes {

struct update_queue::call {
  /// The calls that the current attempt serves are the first ones in the queue.
  enum class stage : std::uint8_t {
    waiting,    ///< The attempt's read may be older than the call.
    reading,    ///< The attempt began after the call.
    writing,    ///< The attempt's write includes the call's change.
    depending,  ///< The call changes nothing, but its outcome holds only if the write is applied.
    over
  };

  versioned_node::change how;
  update_kind kind;
  handler<node> done;
  zkr::detail::deadline limit;
  handler<void> stop_timer = nullptr;
  stage at = stage::waiting;
  result<node> planned = node{};

  [[nodiscard]] bool writes_again_after(const error& why) const noexcept {
    return kind == update_kind::at_least_once && why.outcome() == outcome::unknown && why.code() != errc::closed;
  }
};

update_queue::update_queue(versioned_node& of)
    : of_(of),
      steps_(of.settings().merges ? zkr::detail::on_step_strand(of.client()) : of.client()),
      calls_per_attempt_(of.settings().merges ? std::numeric_limits<std::size_t>::max() : 1) {}

std::shared_ptr<update_queue> update_queue::shared() { return {of_.shared_from_this(), this}; }

void update_queue::add(versioned_node::change how, update_kind kind, handler<node> done, const call_options& wait) {
  const auto one = std::make_shared<call>(call{std::move(how), kind, std::move(done), {steps_, wait}});
  auto on_limit = [self = shared(), one](const result<void>& why) {
    if (!why) run_handler(self->steps_, [self, one, code = why.error().code()] { self->give_up(*one, code); });
  };
  limit(steps_, of_.settings().recipe, std::move(on_limit), wait, [&](handler<void> stop_timer) {
    run_handler(steps_, [self = shared(), one, stop_timer = std::move(stop_timer)]() mutable {
      if (one->at == call::stage::over) return;
      one->stop_timer = std::move(stop_timer);
      self->calls_.push_back(one);
      self->start_loop();
    });
  });
}

update_queue::calls update_queue::first_calls(std::size_t most) {
  calls found;
  for (auto next = calls_.begin(); next != calls_.end() && found.size() < most;) {
    if (auto one = next->lock(); one && one->at != call::stage::over) {
      found.push_back(std::move(one));
      ++next;
    } else {
      next = calls_.erase(next);
    }
  }
  return found;
}

void update_queue::start_loop() {
  if (stop_.stop_possible() || first_calls(1).empty()) return;
  stop_ = {};
  update_loop::hooks hooks{.prepare = [this] { return prepare(); },
                           .change = [this](const node& seen, auto resume) { resume(plan(seen)); }};
  std::make_shared<update_loop>(of_.shared_from_this(), steps_, std::move(hooks),
                                call_options{.timeout = duration::max(), .stop = stop_.get_token()})
      ->run([this](const result<node>& end) { on_loop_end(end); });
}

duration update_queue::prepare() {
  const auto served = first_calls(calls_per_attempt_);
  for (const auto& one : served) one->at = call::stage::reading;
  if (served.empty() || served.front()->kind == update_kind::read) return duration::zero();
  return of_.races().next_pause(served.front()->limit);
}

// A call that has arrived after the read may join a write, because the write fails unless that read is still current.
versioned_node::next_data update_queue::plan(const node& seen) {
  for (const auto& one : first_calls(calls_per_attempt_)) {
    if (const auto why = one->limit.why_ended()) give_up(*one, *why);
  }
  if (stop_.stop_requested()) return error(errc::cancelled);
  auto now = seen;
  bool writes = false;
  for (const auto& one : first_calls(calls_per_attempt_)) {
    auto next = apply(*one, now);
    const bool changes = next.has_value() && next->has_value();
    if (changes) now.data = std::move(**next);
    writes = writes || changes;
    if (!writes && one->at == call::stage::waiting) break;
    one->planned = next.has_value() ? result<node>(now) : result<node>(next.error());
    one->at = changes ? call::stage::writing : call::stage::depending;
    if (!writes) finish(*one, std::move(one->planned));
  }
  return writes ? std::optional(std::move(now.data)) : std::nullopt;
}

versioned_node::next_data update_queue::apply(call& one, const node& now) const {
  const auto threw = [this](const std::string& what) {
    return error(errc::invalid_argument, of_.settings().recipe, of_.settings().path,
                 "the update function threw an exception: " + what);
  };
  try {
    return one.how(now);
  } catch (const std::exception& thrown) {
    return threw(thrown.what());
  } catch (...) {
    return threw("an exception of an unknown type");
  }
}

void update_queue::on_loop_end(const result<node>& end) {
  const bool was_stopped = std::exchange(stop_, std::stop_source(std::nostopstate)).stop_requested();
  for (const auto& one : first_calls(calls_per_attempt_)) {
    const auto was = std::exchange(one->at, call::stage::waiting);
    if (was_stopped || was == call::stage::waiting) continue;
    if (end) {
      if (was == call::stage::writing) one->planned->stat = end->stat;
      finish(*one, std::move(one->planned));
    } else if (was == call::stage::reading || (was == call::stage::writing && !one->writes_again_after(end.error()))) {
      finish(*one, end.error());
    }
  }
  start_loop();
}

void update_queue::give_up(call& one, errc why) {
  if (one.at == call::stage::over) return;
  error own(why, of_.settings().recipe, of_.settings().path);
  if (one.at == call::stage::writing) own.set_sent(outcome::unknown);
  finish(one, std::move(own));
  const auto next = first_calls(1);
  if (next.empty() || next.front()->at == call::stage::waiting) stop_.request_stop();
}

void update_queue::finish(call& one, result<node> outcome) {
  one.at = call::stage::over;
  const auto used = std::move(one.how);  // The timer may destroy the call on another thread.
  if (auto stop_timer = std::exchange(one.stop_timer, nullptr)) stop_timer({});
  std::exchange(one.done, nullptr)(std::move(outcome));
}

}  // namespace zkr::recipes

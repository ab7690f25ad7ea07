#include <algorithm>
#include <chrono>
#include <utility>

#include "client/core/access.hpp"
#include "core/either_stop.hpp"
#include "zkrecipes/detail/turn.hpp"
#include "zkrecipes/timer.hpp"

// The wait for the requests that a grant_slot has admitted. It comes between the end of a term's work and the release.
namespace zkr::detail {
namespace {

constexpr duration longest_wait_without_grace = std::chrono::seconds(4);

struct request_wait {
  std::shared_ptr<grant_state> term;
  std::stop_token finished;  ///< Fires when the last request has finished.
  unique_function<void()> then;
};

void post_to_loss_thread(const grant_state& term, unique_function<void()> task) {
  recipe_access::core(term.client())->dispatch().post_to_loss_thread(std::move(task));
}

/// Fires lost() before the release, so that the requests hear of the end before a successor can begin.
void give_up(request_wait wait) {
  const auto term = wait.term;
  const char* const advice = "a request has not finished in time; drop the result of a grant_slot when at_risk() fires";
  recipes::report_problem(term->client(), error(errc::timed_out, "run", term->from().path, advice));
  post_to_loss_thread(*term, [wait = std::move(wait)]() mutable {
    wait.term->lose();
    wait.then();
  });
}

/// A grace can begin during the wait, so each timer is followed by another look at the deadline.
void continue_wait(request_wait wait, bool may_wait) {
  const auto term = wait.term;
  if (wait.finished.stop_requested()) return wait.then();
  const auto left = term->end_of_requests() - recipes::clock_now(term->client());
  if (left <= duration::zero()) return give_up(std::move(wait));
  if (!may_wait) return wait.then();
  auto wake = std::make_unique<either_stop>(wait.finished, term->lost());
  const call_options until{.stop = wake->token()};
  auto woken = [wait = std::move(wait), wake = std::move(wake)](const result<void>& time_is_up) mutable {
    continue_wait(std::move(wait), time_is_up.has_value());
  };
  start_wait(term->client(), left, std::move(woken), until);
}

/// Returns true if the grant is held, and has requests that have not finished.
bool close_and_check(const grant& term) {
  const auto finished = term.held() ? grant_access::state(term)->close_slots() : std::stop_token();
  return finished.stop_possible() && !finished.stop_requested();
}

/// `then` runs on the client's inner strand, on the loss thread, or inside this call.
void await_requests(const std::shared_ptr<grant_state>& term, unique_function<void()> then) {
  auto end = recipes::clock_now(term->client()) + longest_wait_without_grace;
  // After a warning about the lease, a late renewal must not keep the successor waiting for longer than a loss would.
  const auto cause = term->cause();
  if (cause == grant_cause::server || cause == grant_cause::paused) end = std::min(end, term->valid_until());
  term->limit_requests(end);
  // A term that ends by itself has had no warning, for which a connection that keeps its result may be waiting.
  post_to_loss_thread(*term, [term] {
    if (!term->is_at_risk() && term->held()) term->warn(grant_cause::finished);
  });
  continue_wait({term, term->close_slots(), std::move(then)}, true);
}

}  // namespace

void finish_requests(const grant& term) {
  if (!close_and_check(term)) return;
  const auto& state = grant_access::state(term);
  (void)recipes::block_on<void>(state->client(), "run", [&](handler<void> done) {
    await_requests(state, [done = std::move(done)]() mutable { done({}); });
  });
}

grant finish_requests_at_release(grant term) {
  const auto kept = std::make_shared<grant>(std::move(term));
  auto given_back = [kept](handler<void> done) {
    auto release = [kept, done = std::move(done)]() mutable {
      (void)grant_access::state(*kept)->release(std::move(done));
    };
    close_and_check(*kept) ? await_requests(grant_access::state(*kept), std::move(release)) : release();
  };
  auto handle = recipes::make_turn(*kept, std::move(given_back), {});
  handle->stand_in_for_base();
  return grant(std::move(handle));
}

}  // namespace zkr::detail

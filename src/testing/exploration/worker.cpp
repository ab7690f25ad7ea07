#include "testing/exploration/worker.hpp"

#include <algorithm>
#include <utility>

namespace zkr::testing {

using kind = history_entry::kind;

participant::state worker::now() const noexcept {
  if (dead()) return state::dead;
  if (closed()) return state::closed;
  return calls_.empty() ? state::idle : state::acquiring;
}

work_place worker::place() {
  return {number(), client(), [this](std::string_view what) { return begins(what); },
          [this] { return paused() ? no_deadline : awake_since_; }};
}

std::function<void(errc)> worker::begins(std::string_view what) {
  const auto task = begin();
  calls_.push_back({task, due_, acting_});
  into().note(kind::asked, number(), static_cast<std::int64_t>(task), 0, what);
  return [this, task, what](errc code) {
    into().judge().answered(task);
    calls_.erase(std::remove_if(calls_.begin(), calls_.end(), [&](const call& one) { return one.task == task; }),
                 calls_.end());
    into().note(kind::answered, number(), static_cast<std::int64_t>(task), static_cast<std::int64_t>(code), what);
  };
}

bool worker::act(exploration_work& in, const step& what) {
  if (!able()) return false;
  call_options wait{.stop = stop_.get_token()};
  if (what.span > duration::zero()) {
    wait.timeout = what.span;
    due_ = end_of(what.span);
  }
  acting_ = true;
  const bool does = in.act(number(), what, wait);
  acting_ = false;
  due_ = no_deadline;
  return does;
}

bool worker::withdraw() {
  if (dead() || calls_.empty() || paused()) return false;
  std::exchange(stop_, {}).request_stop();
  for (auto& one : calls_) {
    if (std::exchange(one.stoppable, false)) one.due = std::min(one.due, into().now());
  }
  return true;
}

/// A closing client waits for accepted work, for half of its `close_timeout`.
void worker::hurry() {
  for (auto& one : calls_) one.due = std::min(one.due, end_of(client_options().close_timeout / 2));
}

void worker::excuse() {
  awake_since_ = into().now();
  for (auto& one : calls_) {
    if (one.due != no_deadline) one.due = std::max(one.due, into().now());
  }
}

void worker::look(bool sessions_ended, duration answer) {
  if (sessions_ended) look_for_session();
  look_at_lease();
  if (dead() || paused()) return;
  for (const auto& one : calls_) {
    if (one.due != no_deadline && into().now() > one.due + answer) {
      into().judge().broken("answers on time",
                            "a call was still pending after it timed out, was cancelled or its client was closed");
    }
  }
}

}  // namespace zkr::testing

#include "testing/exploration/work_player.hpp"

#include <algorithm>
#include <stop_token>
#include <utility>
#include <vector>

#include "testing/exploration/participant.hpp"
#include "testing/exploration/stage.hpp"
#include "zkrecipes/testing/exploration_work.hpp"

namespace zkr::testing {
namespace {

/// A participant in a workload. It tracks its pending calls and their deadlines.
class worker final : public participant {
 public:
  using participant::participant;

  [[nodiscard]] state now() const noexcept override;
  /// Its current client, as the workload sees it.
  [[nodiscard]] work_place place();
  /// Performs one step of the workload. The step's `span` is the timeout of its calls, unless it is 0.
  bool act(exploration_work& in, const step& what);
  /// Cancels all its pending calls through their stop token.
  bool withdraw();

  void look(bool sessions_ended, duration answer);

 private:
  struct call {
    std::size_t task;
    time_point due;
    bool stoppable;
  };

  void wind_down() override;
  void excuse() override;
  std::function<void(errc)> begins(std::string_view what);

  std::vector<call> calls_;
  std::stop_source stop_;
  time_point due_ = no_deadline;  ///< The deadline for calls that begin now.
  bool acting_ = false;
  time_point awake_since_ = into().now();
};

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

/// Gives the pending calls at most half of `close_timeout`, which is how long a closing client waits for its accepted work.
void worker::wind_down() {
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

class work_player final : public stage {
 public:
  work_player(const exploration_subject& recipe, const exploration_schedule& schedule, const exploration_bounds& bounds)
      : stage(recipe, schedule, bounds), recipe_(recipe), work_(recipe.work(world_, schedule_)) {
    work_->follow(judge_.aftermath());
  }

  exploration_run play() {
    for (std::size_t i = 0; i < schedule_.contenders; ++i) add(i);
    for (std::size_t i = 0; i < schedule_.contenders; ++i) begin_again(i);
    play_steps();
    if (!failed()) end_faults();
    if (!failed()) settle();
    if (!failed()) close_all();
    return finish_run();
  }

 private:
  std::unique_ptr<participant> enter(std::size_t number) override {
    auto one = std::make_unique<worker>(schedule_, world_, record_, number);
    here_.resize(schedule_.contenders);
    here_[number] = one.get();
    return one;
  }
  void begin_again(std::size_t number) override { work_->join(here_[number]->place()); }
  void gone(std::size_t number) override { work_->left(number); }

  bool act(const step& one, participant& who) override {
    auto& whom = static_cast<worker&>(who);
    switch (one.kind) {
      case step_kind::acquire:
      case step_kind::release:
      case step_kind::write: return whom.act(*work_, one);
      case step_kind::withdraw: return whom.withdraw();
      default: return false;
    }
  }
  bool wipe() override { return work_->wiped(); }

  void look() override {
    ++run_.events;
    const bool ended = std::exchange(expirations_, world_.expirations()) != expirations_;
    for (auto* const one : here_) one->look(ended, bounds_.answer);
    work_->look();
    const auto& wrong = work_->violated();
    if (!wrong || std::exchange(has_verdict_, true) || is_excused(wrong->invariant)) return;
    judge_.broken(wrong->invariant, wrong->text);
  }

  /// Whether `invariant` is about mutual exclusion, and some worker has a lease that the guarantees do not cover (see
  /// participant::has_excused_lease()). The workload cannot tell, because it does not know which servers renewed the leases.
  [[nodiscard]] bool is_excused(std::string_view invariant) const {
    return (invariant == "one holder" || invariant == "one owner") &&
           std::any_of(here_.begin(), here_.end(), [](const worker* one) { return one->has_excused_lease(); });
  }

  void settle() {
    const auto calm = world_.now();
    std::size_t looks = 0;
    work_->calm();
    // Allow one recovery time for all clients to reconnect, and another for their remaining work.
    if (until([&] { return looks++ % 8 == 0 && work_->settled(); }, 2 * recovery())) {
      run_.recovery = world_.now() - calm;
    } else if (!failed()) {
      no_recovery("the workload did not reach its expected state");
    }
  }

  void close_all() {
    for (std::size_t i = 0; i < here_.size(); ++i) {
      if (here_[i]->close()) work_->left(i);
    }
    clean_up(recipe_.own_nodes);
  }

  const exploration_subject& recipe_;
  const std::unique_ptr<exploration_work> work_;
  std::size_t expirations_ = 0;  ///< The number of session expiries at the previous check.
  bool has_verdict_ = false;     ///< The workload's violation has been handled. A workload reports only its first.
  std::vector<worker*> here_;
};

}  // namespace

exploration_run play_work(const exploration_subject& recipe, const exploration_schedule& schedule,
                          const exploration_bounds& bounds) {
  return work_player(recipe, schedule, bounds).play();
}

}  // namespace zkr::testing

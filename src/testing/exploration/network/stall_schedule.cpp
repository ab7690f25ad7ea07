#include "testing/exploration/network/stall_schedule.hpp"

#include <algorithm>

namespace zkr::testing {
namespace {

class stall_author {
 public:
  stall_author(dice& random, exploration_schedule& into)
      : random_(random), into_(into), timeout_(into.session_timeout) {}

  void write(step_kind kind, duration at) {
    choose_ensemble();
    // Later steps would often repair the damage before the referee sees it.
    if (random_.one_in(2))
      std::erase_if(into_.steps, [at](const step& one) { return one.at > at && !is_rare(one.kind); });
    for (auto left = 1 + random_.below(3); left > 0; --left) {
      at = random_.one_in(4) ? give_up(kind, at) : episode(kind, at);
      at += random_.of_any_size(timeout_);
    }
  }

 private:
  void choose_ensemble() {
    auto& world = into_.world;
    const std::size_t voters = random_.one_in(5) ? 5 : 3;  // Five servers keep their quorum during two stalls.
    world.observers = random_.below(2);
    world.servers = voters + world.observers;
    world.observer_masters = !random_.one_in(4);
    world.load_balancer = !random_.one_in(3);
    world.most_latency = std::clamp<duration>(timeout_ / 200, world.least_latency, world.most_latency);
    if (!random_.one_in(4)) world.sync_limit = static_cast<std::size_t>(2 * timeout_ / world.tick_time);
  }

  void act(duration at, step_kind kind, std::size_t whom) {
    step one{.at = at, .kind = kind, .whom = whom};
    if (kind == step_kind::acquire && random_.one_in(2)) one.span = random_.of_any_size(timeout_ / 4);
    if (kind == step_kind::acquire && random_.one_in(3)) one.mode = grant_mode::shared;
    into_.steps.push_back(one);
  }

  void rest(duration at, std::size_t whom) {
    act(at, step_kind::withdraw, whom);
    act(at, step_kind::release, whom);
  }

  /// Makes all contenders withdraw and release. Returns a time at which the recipe is free.
  duration all_rest(duration at) {
    for (std::size_t i = 0; i < into_.contenders; ++i) rest(at, i);
    return at + timeout_ / 10;
  }

  step_kind any_action() {
    constexpr std::array kinds = {step_kind::acquire, step_kind::acquire, step_kind::release, step_kind::write,
                                  step_kind::withdraw};
    return kinds.at(random_.below(kinds.size()));
  }

  /// Returns the time at which the stall ends.
  duration stall(step_kind kind, duration at, std::size_t whom) {
    step one{.at = at, .kind = kind, .whom = whom, .span = timeout_ / 4 + random_.until(timeout_ * 5 / 4)};
    if (kind == step_kind::hold_write) {
      one.count = random_.one_in(2) ? 0 : random_.below(4);
    } else {
      one.count = random_.below(6) % 5 % 4;  // Half of the stalls are towards the leader.
      one.offset = random_.until(4 * into_.world.most_latency);
    }
    into_.steps.push_back(one);
    return at + one.span;
  }

  /// One contender works through a stall. Returns the time at which the episode ends.
  duration episode(step_kind kind, duration at) {
    const auto whom = random_.below(into_.contenders);
    const bool only_writes = random_.one_in(3);
    if (!only_writes && random_.one_in(2)) at = all_rest(at);
    const auto end = stall(kind, at, whom);
    at += timeout_ / 20;
    const auto busy = duration(1) + random_.until(end - at);
    act(at, only_writes ? step_kind::write : step_kind::acquire, whom);
    for (auto left = random_.below(only_writes ? 16 : 4); left > 0; --left) {
      const auto action = only_writes ? step_kind::write : any_action();
      const auto actor = random_.one_in(4) ? random_.below(into_.contenders) : whom;
      act(at + random_.until(busy), action, actor);
    }
    if (!only_writes && random_.one_in(2)) rest(at + busy, whom);
    return random_.one_in(3) ? second_stall(kind, random_.one_in(2) ? end : at + random_.until(busy), whom) : end;
  }

  /// A single call times out during its first round trips, so neither a retry nor another contender makes
  /// its write fail.
  duration give_up(step_kind kind, duration at) {
    const auto whom = random_.below(into_.contenders);
    at = all_rest(at);
    const auto end = stall(kind, at, whom);
    const auto latency = into_.world.most_latency;
    into_.steps.push_back({.at = at + timeout_ / 20,
                           .kind = step_kind::acquire,
                           .whom = whom,
                           .span = latency + random_.until(8 * latency)});
    return random_.one_in(2) ? second_stall(kind, end, whom) : end;
  }

  /// The contender's attempt to clean up stalls too, while the others compete, and the holder hears of changes late.
  duration second_stall(step_kind kind, duration at, std::size_t whom) {
    at += 10 * into_.world.most_latency;
    const auto end = stall(kind, at, whom);
    if (random_.one_in(2)) act(at, step_kind::drop, whom);
    for (std::size_t i = 0; i < into_.contenders; ++i) {
      if (i != whom) into_.steps.push_back({.at = at + random_.until(end - at), .kind = step_kind::acquire, .whom = i});
    }
    if (random_.one_in(2))
      into_.steps.push_back({.at = end, .kind = step_kind::cut, .whom = step::holder, .span = timeout_ / 4});
    return end;
  }

  dice& random_;
  exploration_schedule& into_;
  const duration timeout_;
};

}  // namespace

void draw_stalls(dice& random, exploration_schedule& into, step_kind kind, duration at) {
  stall_author(random, into).write(kind, at);
}

}  // namespace zkr::testing

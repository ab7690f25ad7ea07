#include "testing/exploration/rare_schedule.hpp"

#include <algorithm>
#include <utility>

#include "server/requests/profile.hpp"
#include "testing/exploration/random_source.hpp"
#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Adds steps of step_kind::stall_follower or step_kind::hold_write to a schedule, and configures an ensemble for them.
class stall_author {
 public:
  stall_author(random_source& random, exploration_schedule& into)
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

  /// Makes all contenders withdraw and release. Returns a time by which no contender holds or awaits a grant.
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
      one.count = random_.below(6) % 5 % 4;  // Half of the stalls block only the link to the leader.
      one.offset = random_.until(4 * into_.world.most_latency);
    }
    into_.steps.push_back(one);
    return at + one.span;
  }

  /// Adds steps in which one contender uses the recipe during a stall. Returns the time at which these steps end.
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

  /// Adds a stall, and one acquisition that times out while its write is held up in the stalled server. All other contenders
  /// are idle, and the acquisition is not retried. Nothing therefore conflicts with the write, which can be applied late.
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

  /// Adds a second stall, which delays the writes with which contender `whom` cleans up. Meanwhile the other contenders
  /// acquire, and the holder's notifications may be delayed.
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

  random_source& random_;
  exploration_schedule& into_;
  const duration timeout_;
};

class event_author {
 public:
  explicit event_author(exploration_schedule& into)
      : random_(into.world.seed ^ 0x5eed'0f'e7e975U), into_(into), timeout_(into.session_timeout) {}

  void write(const std::vector<step_kind>& allowed) {
    thin_out();
    const auto first = choose(allowed);
    const auto second = random_.one_in(4) ? choose(allowed) : first;
    add(first);
    if (second != first) add(second);
    // A `dns_outage` step with a `count` of 1 makes server 0 refuse the contender's connections. `move_server` must
    // therefore move server 0. If it moved another server, the contender could not reach a majority of three servers.
    for (auto& one : into_.steps) {
      if (one.kind == step_kind::move_server && (first == step_kind::dns_outage || second == step_kind::dns_outage))
        one.count = 0;
    }
    // age_versions() delays the later steps, so it comes last.
    if (first == step_kind::age_versions || second == step_kind::age_versions) age_versions();
    std::stable_sort(into_.steps.begin(), into_.steps.end(), [](const step& a, const step& b) { return a.at < b.at; });
    std::stable_sort(into_.breaks.begin(), into_.breaks.end(),
                     [](const auto& a, const auto& b) { return a.at < b.at; });
  }

 private:
  /// Removes some steps and faults, so that sessions often survive. The loss of a session would repair most of the damage
  /// that a rare event does, and so hide it.
  void thin_out() {
    auto& steps = into_.steps;
    steps.resize(std::min<std::size_t>(steps.size(), into_.contenders + 4 + random_.below(20)));
    const auto share = 1 + random_.below(4);
    std::vector<step> kept;
    for (const auto& one : steps) {
      const bool disturbs = is_fault(one.kind) || one.kind == step_kind::close;
      // Always remove `wipe` steps, because a wipe restarts the zxids. The referee needs the zxids to tell which grants are
      // older than a rare event.
      if (!disturbs || (one.kind != step_kind::wipe && random_.one_in(share))) kept.push_back(one);
    }
    steps = std::move(kept);
    for (const auto& one : steps) moments_.push_back(one.at);
  }

  /// Draws one of the `allowed` kinds. Every kind up to step_kind::rewrite takes part in the draw, and a forbidden result is
  /// skipped. Forbidding such a kind thus changes only the seeds that had drawn it. Later kinds take part only if allowed.
  step_kind choose(const std::vector<step_kind>& allowed) {
    const auto is_allowed = [&](step_kind one) {
      return std::find(allowed.begin(), allowed.end(), one) != allowed.end();
    };
    auto all = all_rare_events();
    std::erase_if(all, [&](step_kind one) { return one > step_kind::rewrite && !is_allowed(one); });
    random_source own(random_.below(std::uint64_t{1} << 32U));
    for (;;) {
      const auto kind = all[own.below(all.size())];
      if (is_allowed(kind)) return kind;
    }
  }

  duration some_step() { return moments_[random_.below(moments_.size())]; }
  /// Returns a time after a random step. In half of the cases, the step's requests are still in flight at that time.
  duration some_time() {
    const auto after = random_.until(random_.one_in(2) ? 4 * into_.world.most_latency : duration(seconds(1)));
    return some_step() + after;
  }
  std::size_t holder_or_any() { return random_.one_in(2) ? step::holder : random_.below(into_.contenders); }

  /// Adds steps after an event, so that the contenders keep working even if it comes at the end of the schedule.
  void add_steps_after(duration at) {
    constexpr std::array kinds = {step_kind::acquire, step_kind::acquire, step_kind::release, step_kind::write};
    for (auto left = random_.below(10); left > 0; --left) {
      at += random_.of_any_size(timeout_);
      const auto kind = kinds.at(random_.below(kinds.size()));
      into_.steps.push_back({.at = at, .kind = kind, .whom = random_.below(into_.contenders)});
    }
  }

  void add(step_kind kind) {
    step one{.at = some_time(), .kind = kind};
    switch (kind) {
      case step_kind::delete_tree: one.count = random_.below(2); break;
      case step_kind::restore: one.span = random_.until(random_.one_in(2) ? timeout_ : 2 * timeout_); break;
      case step_kind::quota:
        one.span = random_.until(2 * timeout_);
        one.count = random_.below(4);
        add_steps_after(one.at);
        break;
      case step_kind::fail_login:
        into_.world.users = {{"contender", "secret"}};
        one.count = random_.one_in(3) ? 1 : 0;
        [[fallthrough]];
      case step_kind::drop_replies:
        one.whom = holder_or_any();
        one.span = random_.one_in(2) ? random_.until(2 * timeout_) : 9 * timeout_ / 2 + random_.until(timeout_);
        into_.steps.push_back(one);
        return;
      case step_kind::load: return load();
      case step_kind::slow_handshakes:
      case step_kind::dns_outage:
      case step_kind::move_server: return hinder_reconnect(one);
      case step_kind::stall_follower:
      case step_kind::hold_write: return stall_author(random_, into_).write(kind, one.at);
      case step_kind::throttle: return throttle();
      case step_kind::rewrite: return rewrite(one.at);
      case step_kind::host_clock:
      case step_kind::server_clock: return step_clock(kind);
      default: return;
    }
    into_.steps.push_back(one);
    add_steps_after(one.at + one.span);
  }

  /// Limits the network's bandwidth, gives it a steady latency, and adds steps in which contenders saturate it.
  void load() {
    auto& world = into_.world;
    const auto least = static_cast<std::size_t>(seconds(800'000) / timeout_);  // 32 KiB must take < timeout_/20.
    world.bytes_per_second = random_.one_in(3) ? 100'000'000 : least + random_.below(300'000);
    // Cap the latency for long session timeouts, because the time limit exploration_bounds::convergence is fixed.
    const auto scale = std::min<duration>(timeout_, seconds(4));
    world.most_latency = milliseconds(1) + random_.until(scale / (world.servers == 1 ? 80 : 240));
    world.least_latency = world.most_latency * 3 / 4;
    for (auto left = 1 + random_.below(3); left > 0; --left) {
      into_.steps.push_back(
          {.at = some_time(), .kind = step_kind::load, .whom = holder_or_any(), .count = random_.below(4) % 3});
    }
  }

  /// Adds faults that hinder a reconnect, up to the limits in docs/design/connecting.md.
  void hinder_reconnect(step one) {
    auto& world = into_.world;
    world.least_latency = simulation_options().least_latency;
    world.most_latency = simulation_options().most_latency;
    one.whom = holder_or_any();
    one.span = random_.until(3 * timeout_);
    one.count = random_.below(3);
    if (one.kind == step_kind::slow_handshakes) {
      one.offset = timeout_ * 3 / 20 - random_.of_any_size(timeout_ * 3 / 20);
    } else if (one.kind == step_kind::dns_outage) {
      if (random_.one_in(3)) one.offset = random_.until(timeout_);
      into_.steps.push_back({.at = one.at + one.span / 4, .kind = step_kind::drop, .whom = one.whom});
    } else {
      // This step gives a server's address to another ensemble. The client can detect that only if most of its own servers
      // can resume a session. ClickHouse Keeper cannot, so the step is omitted.
      if (world.compatibility >= server_compatibility::keeper) return;
      world.servers = std::max<std::size_t>(world.servers, 3);
      std::erase_if(into_.steps, [](const step& other) {
        return is_of_server(other.kind) || other.kind == step_kind::strand || other.kind == step_kind::cut ||
               other.kind == step_kind::pause;
      });
      if (random_.one_in(2)) {  // The session really expires, so the client needs a new one.
        const auto kind = random_.one_in(2) ? step_kind::cut : step_kind::pause;
        into_.steps.push_back(
            {.at = one.at + duration(1), .kind = kind, .whom = one.whom, .span = timeout_ + random_.until(timeout_)});
      }
    }
    into_.steps.push_back(one);
    add_steps_after(one.at);
  }

  void throttle() {
    for (auto left = 2 + random_.below(12); left > 0; --left) {
      const auto at = random_.one_in(6) ? duration::zero() : std::max(duration::zero(), some_step() - milliseconds(1));
      const auto whom = holder_or_any();
      into_.steps.push_back({.at = at, .kind = step_kind::throttle, .whom = whom, .count = random_.below(8)});
    }
  }

  /// The holder's znode is rewritten again and again, and an operator breaks the lock meanwhile.
  void rewrite(duration at) {
    if (random_.one_in(2)) {
      into_.world.super_user = "super:secret";
      // `zkr break` cannot block a super user's lease renewals with an ACL. Only the mark that the tool writes into the
      // holder's znode stops such a holder, so no step may overwrite that mark. Holders of earlier releases ignore the mark,
      // so `zkr break --lease` is not safe against them if they are super users.
      for (auto& one : into_.breaks) one.ignored = false;
    }
    const auto length = timeout_ / 4 + random_.until(timeout_);
    const auto broken_at = at + random_.until(length);
    into_.breaks.push_back({.at = broken_at, .whom = random_.below(into_.contenders), .forced = random_.one_in(2)});
    for (const auto end = at + length; at < end;) {
      at += timeout_ / 50 + random_.until(timeout_ / 8);
      into_.steps.push_back({.at = at, .kind = step_kind::rewrite, .whom = step::holder});
    }
  }

  /// Makes one clock jump several times, by anything from a second to years. A run has only one such clock.
  void step_clock(step_kind kind) {
    if (std::exchange(has_wrong_clock_, true)) return;
    constexpr std::array<seconds, 6> sizes{seconds(2),     seconds(80),     seconds(400),
                                           seconds(3'600), seconds(86'400), seconds(400'000'000)};
    const auto servers = into_.world.servers;
    // The last server wins the first election, and the one before it usually wins the second.
    const auto whom = kind == step_kind::host_clock ? random_.below(into_.contenders)
                                                    : servers - 1 - random_.below(std::min<std::size_t>(servers, 2));
    for (auto left = 1 + random_.below(3); left > 0; --left) {
      const duration size = sizes.at(random_.below(sizes.size()));
      step one{.at = random_.one_in(4) ? duration::zero() : some_time(), .kind = kind, .whom = whom};
      one.span = random_.until(3 * timeout_);
      one.offset = size / 2 + random_.until(size);
      if (random_.one_in(2)) one.offset = -one.offset;
      into_.steps.push_back(one);
      add_steps_after(one.at);
      if (kind == step_kind::host_clock || servers == 1 || random_.one_in(3)) continue;
      const auto at = one.at + random_.until(one.span + duration(1));
      into_.steps.push_back(
          {.at = at, .kind = step_kind::kill_server, .whom = step::leader, .span = random_.until(timeout_)});
    }
  }

  /// Adds steps in which the contenders work without faults and close their clients. The next clients find znodes whose
  /// versions are about to wrap around.
  void age_versions() {
    const auto closed_at = milliseconds(1500) + random_.until(milliseconds(1500));
    const auto delay = closed_at + seconds(2);
    for (auto& one : into_.steps) {
      if (one.at >= closed_at || one.kind >= step_kind::close) one.at += delay;
    }
    for (auto& one : into_.breaks) one.at += delay;
    for (std::size_t i = 0; i < into_.contenders; ++i) {
      into_.steps.push_back({.at = closed_at, .kind = step_kind::close, .whom = i, .span = milliseconds(1500)});
    }
    const std::size_t to_the_largest = random_.one_in(5) ? std::size_t{1} << 31U : 0;
    into_.steps.push_back(
        {.at = closed_at + seconds(1), .kind = step_kind::age_versions, .count = to_the_largest + random_.below(5)});
    add_steps_after(delay);
  }

  random_source random_;
  exploration_schedule& into_;
  const duration timeout_;
  std::vector<duration> moments_ = {duration::zero()};  ///< When the ordinary steps happen.
  bool has_wrong_clock_ = false;
};

}  // namespace

std::vector<step_kind> all_rare_events() {
  std::vector<step_kind> all;
  for (std::size_t i = 0; i < step_kinds; ++i) {
    if (is_rare(static_cast<step_kind>(i))) all.push_back(static_cast<step_kind>(i));
  }
  return all;
}

exploration_schedule with_rare_events(exploration_schedule drawn, std::vector<step_kind> allowed) {
  const bool has_logins = backend::profile_of(backend::to_backend(drawn.world.compatibility)).knows(wire::opcode::sasl);
  std::erase_if(allowed, [&](step_kind one) { return !is_rare(one) || (one == step_kind::fail_login && !has_logins); });
  if (!allowed.empty()) event_author(drawn).write(allowed);
  return drawn;
}

}  // namespace zkr::testing

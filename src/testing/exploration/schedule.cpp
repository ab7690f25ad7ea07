#include "testing/exploration/schedule.hpp"

#include <algorithm>

#include "testing/exploration/operator.hpp"
#include "testing/exploration/random_source.hpp"
#include "testing/exploration/rare_schedule.hpp"
#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {
namespace {

using std::chrono::milliseconds;

/// Whether this seed gets a schedule with coinciding faults.
[[nodiscard]] constexpr bool has_coinciding_faults(std::uint64_t seed) noexcept { return seed % 8 == 5; }

using std::chrono::seconds;

/// The time that messages and wakeups take. Faults that end within this time of each other appear to end together.
constexpr duration moment = milliseconds(8);

class author {
 public:
  author(random_source& random, exploration_schedule& into)
      : random_(random), into_(into), timeout_(into.session_timeout) {}

  void write() {
    for (std::size_t i = 0; i < into_.contenders; ++i) add(random_.until(milliseconds(300)), step_kind::acquire, i);
    if (random_.one_in(32)) return without_faults();
    const auto profile = random_.below(4);
    auto at = duration(seconds(1)) + random_.until(seconds(1));
    for (int i = 0; i < 3; ++i) {
      if (into_.spectator) add(at + random_.until(timeout_), step_kind::cancel_watch, 0);
      const auto end = profile == 0 ? deposed_leader(at) : profile == 1 ? reconnects(at) : ends_together(at);
      at = end + timeout_ + random_.until(timeout_);
    }
  }

 private:
  void add(duration at, step_kind kind, std::size_t whom, duration span = {}, std::size_t count = 0) {
    into_.steps.push_back({.at = at, .kind = kind, .whom = whom, .span = span, .count = count});
  }
  std::size_t any_contender() { return random_.below(into_.contenders); }
  std::size_t holder_or_any() { return random_.one_in(2) ? step::holder : any_contender(); }
  [[nodiscard]] duration sync_timeout() const {
    return static_cast<int>(into_.world.sync_limit) * into_.world.tick_time;
  }

  /// Adds a random step that causes a transaction.
  void some_traffic(duration at) {
    switch (random_.below(8)) {
      case 0: return add(at, step_kind::release, step::holder);
      case 1: return add(at, step_kind::withdraw, any_contender());
      case 2:
      case 3: return add(at, step_kind::acquire, any_contender());
      default: return add(at, step_kind::write, random_.one_in(4) ? any_contender() : step::holder);
    }
  }

  /// A schedule without faults, which checks the cost of a handoff.
  void without_faults() {
    auto at = duration(seconds(2));
    for (int i = 0; i < 12; ++i) {
      add(at + random_.until(milliseconds(200)), step_kind::release, step::holder);
      const auto next = any_contender();  // drawn separately, because the evaluation order of arguments is unspecified
      add(at + random_.until(milliseconds(200)), step_kind::acquire, next);
      at += milliseconds(200);
    }
  }

  /// Servers, links and processes stall at different times, and all resume at the same moment, when sessions are about
  /// to expire. The requests that were sent meanwhile then race with the expiry of their sessions.
  duration ends_together(duration begin) {
    const auto length = timeout_ / 2 + random_.until(timeout_ * 3 / 4);
    const auto end = begin + length;
    const auto who = holder_or_any();
    const std::array parts = {std::pair(step_kind::stall_server, step::leader),
                              std::pair(step_kind::stall_server, step::home),
                              std::pair(step_kind::cut_servers, step::home), std::pair(step_kind::cut, who),
                              std::pair(step_kind::pause, who)};
    const auto which = 1 + random_.below((std::uint64_t{1} << parts.size()) - 1);
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if ((which >> i & 1U) == 0) continue;
      const auto from = begin + (random_.one_in(2) ? random_.until(moment) : random_.until(length * 3 / 4));
      const auto late = random_.one_in(4) ? random_.until(into_.world.tick_time / 2) : random_.until(moment);
      add(from, parts.at(i).first, parts.at(i).second, end + late - from);
    }
    const auto during = random_.below(8);
    for (std::size_t i = 0; i < during; ++i) some_traffic(begin + random_.until(length));
    const auto behind = random_.below(8);
    for (std::size_t i = 0; i < behind; ++i) some_traffic(end - moment + random_.until(3 * moment));
    return end;
  }

  /// Adds steps in which clients can reach only a deposed ZooKeeper leader. The leader is partitioned from the other servers,
  /// and stalls at about the time when it would step down. It resumes when the new leader may already have expired sessions.
  duration deposed_leader(duration begin) {
    const auto tick = into_.world.tick_time;
    const auto goes_on = begin + sync_timeout() + timeout_ + random_.until(tick + tick / 2);
    const auto last = goes_on + timeout_;
    for (std::size_t i = 0; i < into_.contenders; ++i) {
      if (!random_.one_in(4)) add(begin - random_.until(timeout_), step_kind::strand, i, last - begin);
    }
    add(begin, step_kind::isolate_server, step::leader, last - begin);
    const auto stops = begin + sync_timeout() - tick + random_.until(2 * tick);
    add(stops, step_kind::stall_server, step::leader, goes_on - stops);
    for (auto left = random_.below(6); left > 0; --left) some_traffic(begin + random_.until(goes_on - begin));
    return last;
  }

  /// Adds steps in which connections drop one after another while servers lag. A request from an earlier connection is then
  /// applied while the next connection waits for the reply to another request.
  duration reconnects(duration begin) {
    const auto length = timeout_ * 2;
    for (std::size_t i = 0; i < into_.world.servers; ++i) {
      if (random_.one_in(2)) add(begin, step_kind::lag_server, i, length, 10 + random_.below(400));
    }
    const auto who = holder_or_any();
    auto at = begin;
    const auto count = 4 + random_.below(8);
    for (std::size_t i = 0; i < count; ++i) {
      at += random_.one_in(3) ? random_.until(moment) : random_.until(timeout_ / 8);
      switch (random_.below(6)) {
        case 0: add(at, step_kind::drop, who); break;
        case 1: add(at, step_kind::lose_request, who, {}, random_.below(3)); break;
        case 2: add(at, step_kind::lose_reply, who, {}, random_.below(3)); break;
        default: some_traffic(at); break;
      }
    }
    return begin + length;
  }

  random_source& random_;
  exploration_schedule& into_;
  const duration timeout_;
};

/// Fills a schedule for three servers with coinciding faults. A lease is at risk only if several faults coincide, which is
/// rare in a random schedule. The session timeout is only a few ticks, because a wrong lease rule shows best there.
void draw_coinciding_faults(random_source& random, exploration_schedule& into) {
  into.world.servers = 3;
  // A lease needs many messages within one session timeout, so the latency is low.
  into.world.most_latency = milliseconds(2 + static_cast<int>(random.below(8)));
  const auto ticks = 2 + random.below(3);
  into.session_timeout = static_cast<int>(ticks) * into.world.tick_time;
  // Let the ensemble tolerate a server that is silent for longer than the session timeout, as docs/design/leases.md allows.
  if (random.one_in(2)) into.world.sync_limit = ticks + 1 + random.below(ticks);
  into.spectator = random.one_in(2);
  author(random, into).write();
}

struct kind_weight {
  step_kind kind;
  unsigned weight;
};

constexpr std::array actions = {
    kind_weight{step_kind::acquire, 9},
    kind_weight{step_kind::withdraw, 2},
    kind_weight{step_kind::release, 3},
    kind_weight{step_kind::write, 9},
};
/// Each of these faults occurs in half of all schedules, with up to twice this weight.
constexpr std::array faults = {
    kind_weight{step_kind::close, 2},        kind_weight{step_kind::cut, 5},        kind_weight{step_kind::drop, 4},
    kind_weight{step_kind::lose_request, 4}, kind_weight{step_kind::lose_reply, 4}, kind_weight{step_kind::crash, 2},
    kind_weight{step_kind::pause, 4},
};
constexpr std::array faults_of_servers = {
    kind_weight{step_kind::kill_server, 3}, kind_weight{step_kind::stall_server, 3},
    kind_weight{step_kind::cut_servers, 3}, kind_weight{step_kind::isolate_server, 3},
    kind_weight{step_kind::lag_server, 3},
};
constexpr std::array faults_outside = {
    kind_weight{step_kind::expire, 4},
    kind_weight{step_kind::wipe, 1},
};

step draw_step(random_source& random, const exploration_schedule& in, step_kind kind, duration at) {
  step one{.at = at, .kind = kind, .whom = random.below(in.contenders)};
  if (is_of_server(kind)) {
    one.whom = random.below(in.world.servers);
  } else if (random.one_in(3) && kind != step_kind::acquire) {
    one.whom = step::holder;
  }
  switch (kind) {
    case step_kind::acquire:
      if (random.one_in(3)) one.span = random.of_any_size(in.session_timeout);
      break;
    case step_kind::close: one.span = random.of_any_size(in.session_timeout); break;
    case step_kind::cut:
    case step_kind::pause: one.span = random.until(in.session_timeout * 2); break;
    case step_kind::crash:
    case step_kind::kill_server:
    case step_kind::stall_server: one.span = random.until(in.session_timeout); break;
    case step_kind::cut_servers:
      one.count = 1 + random.below(in.world.servers - 1);
      one.span = random.until(in.session_timeout * 2);
      break;
    case step_kind::isolate_server: one.span = random.until(in.session_timeout * 2); break;
    case step_kind::lag_server:
      one.count = random.below(1 + random.below(2000));
      one.span = random.until(in.session_timeout * 2);
      break;
    case step_kind::lose_request:
    case step_kind::lose_reply: one.count = random.below(1 + random.below(6)); break;
    default: break;
  }
  return one;
}

/// Sorts the steps by time, and makes some acquisitions shared. The modes come from a separate generator, so that they
/// change nothing else in a seed's schedule.
exploration_schedule in_order(exploration_schedule drawn, std::uint64_t seed) {
  std::minstd_rand modes(static_cast<std::uint32_t>(seed));
  modes.discard(3);  // neighbouring seeds start with similar numbers
  for (auto& one : drawn.steps) {
    if (one.kind == step_kind::acquire && modes() % 2 == 0) one.mode = grant_mode::shared;
  }
  std::stable_sort(drawn.steps.begin(), drawn.steps.end(), [](const step& a, const step& b) { return a.at < b.at; });
  return drawn;
}

/// The session timeout, the pauses between steps and the lengths of faults are all in proportion to `tick`.
exploration_schedule draw_with_tick(std::uint64_t seed, const schedule_limits& within, duration tick) {
  if (within.operated || !within.rare_events.empty()) {
    auto plain = within;
    plain.operated = false;
    plain.rare_events.clear();
    auto drawn = draw_with_tick(seed, plain, tick);
    if (within.operated) drawn = with_operator(std::move(drawn));
    return within.rare_events.empty() ? drawn : with_rare_events(std::move(drawn), within.rare_events);
  }
  const duration length = 24 * tick;
  random_source random(seed);
  exploration_schedule drawn;
  drawn.world.tick_time = tick;
  drawn.session_timeout = 8 * tick;
  drawn.where = seed % 2 == 1 ? regime::inside : regime::outside;
  drawn.contenders = 2 + random.below(3);
  drawn.world.servers = seed % 3 == 0 ? 3 : 1;
  if (within.contenders != 0) drawn.contenders = within.contenders;
  if (within.servers != 0) drawn.world.servers = within.servers;
  drawn.world.seed = seed;
  if (seed % 8 >= 6) drawn.world.compatibility = server_compatibility::apache_3_5;
  if (within.compatibility) drawn.world.compatibility = *within.compatibility;
  drawn.world.late_cancels = random.one_in(2) ? static_cast<int>(random.below(101)) : 0;
  if (random.one_in(4)) drawn.world.most_latency = milliseconds(2 + static_cast<int>(random.below(80)));

  if (random.one_in(2)) {
    const exploration_bounds bounds;
    const bool inside = drawn.where == regime::inside;
    const auto slowest = inside ? bounds.slowest_clock : bounds.slowest_clock_outside;
    const auto fastest = inside ? bounds.fastest_clock : bounds.fastest_clock_outside;
    for (std::size_t i = 0; i < drawn.contenders; ++i) {
      drawn.clock_rates.push_back(slowest + (fastest - slowest) * static_cast<double>(random.below(1001)) / 1000);
    }
  }

  std::vector<step_kind> bag;  // holds each kind as often as its weight
  const auto add = [&](kind_weight one) { bag.insert(bag.end(), one.weight, one.kind); };
  std::for_each(actions.begin(), actions.end(), add);
  const auto maybe = [&](kind_weight one) {
    if (random.one_in(2)) add({one.kind, 1 + static_cast<unsigned>(random.below(std::uint64_t{2} * one.weight))});
  };
  std::for_each(faults.begin(), faults.end(), maybe);
  if (drawn.world.servers > 1) std::for_each(faults_of_servers.begin(), faults_of_servers.end(), maybe);
  if (drawn.where == regime::outside) std::for_each(faults_outside.begin(), faults_outside.end(), maybe);

  if (has_coinciding_faults(seed) && within.servers == 0 && within.most_steps == 0) {
    draw_coinciding_faults(random, drawn);
    return in_order(std::move(drawn), seed);
  }
  for (std::size_t i = 0; i < drawn.contenders; ++i) {
    drawn.steps.push_back({.at = random.until(milliseconds(300)), .kind = step_kind::acquire, .whom = i});
  }
  // A third of the steps follow the previous step so closely that its requests are still in flight.
  auto at = milliseconds(300) + random.until(milliseconds(300));
  auto count = 20 + random.below(20);
  if (within.most_steps != 0) count = std::min<std::uint64_t>(count, within.most_steps);
  for (std::size_t i = 0; i < count && at < length; ++i) {
    drawn.steps.push_back(draw_step(random, drawn, bag[random.below(bag.size())], at));
    at += random.one_in(3) ? random.until(milliseconds(5)) : random.until(2 * tick);
  }
  return in_order(std::move(drawn), seed);
}

}  // namespace

exploration_schedule draw_schedule(std::uint64_t seed, const schedule_limits& within) {
  return draw_with_tick(seed, within, simulation_options().tick_time);
}

exploration_schedule draw_long_schedule(std::uint64_t seed, const schedule_limits& within) {
  // The session timeout is eight ticks in an ordinary schedule, and two to four ticks in a schedule with coinciding faults.
  constexpr std::array ticks = {milliseconds(3750), milliseconds(5000), milliseconds(7500)};
  const auto tick =
      has_coinciding_faults(seed) ? milliseconds(15'000) : ticks.at(random_source(seed).below(ticks.size()));
  auto drawn = draw_with_tick(seed, within, tick);
  // With a session timeout of two ticks, a lease is safe only if no clock runs fast (docs/design/leases.md). The lease rule's
  // 20 ms of slack make up for a fast clock only if the tick is short. The ticks here are long, so no clock may run fast.
  if (drawn.session_timeout < exploration_bounds().least_ticks * tick) {
    for (auto& rate : drawn.clock_rates) rate = std::min(rate, 1.0);
  }
  return drawn;
}

bool is_fault(step_kind which) noexcept { return which > step_kind::close; }

bool is_of_server(step_kind which) noexcept {
  return which >= step_kind::kill_server && which <= step_kind::lag_server;
}

bool is_rare(step_kind which) noexcept { return which >= step_kind::delete_tree; }

bool lasts(step_kind which) noexcept {
  return which == step_kind::close || which == step_kind::cut || which == step_kind::crash ||
         which == step_kind::pause || which == step_kind::strand || is_of_server(which) ||
         which == step_kind::restore || which == step_kind::fail_login || which == step_kind::drop_replies ||
         which == step_kind::host_clock || which == step_kind::server_clock || which == step_kind::quota ||
         which == step_kind::slow_handshakes || which == step_kind::dns_outage || which == step_kind::move_server ||
         which == step_kind::stall_follower || which == step_kind::hold_write;
}

std::string_view to_string(step_kind which) noexcept {
  switch (which) {
    case step_kind::acquire: return "acquire";
    case step_kind::withdraw: return "withdraw";
    case step_kind::release: return "release";
    case step_kind::write: return "write";
    case step_kind::cancel_watch: return "cancel_watch";
    case step_kind::close: return "close";
    case step_kind::cut: return "cut";
    case step_kind::drop: return "drop";
    case step_kind::lose_request: return "lose_request";
    case step_kind::lose_reply: return "lose_reply";
    case step_kind::crash: return "crash";
    case step_kind::pause: return "pause";
    case step_kind::strand: return "strand";
    case step_kind::kill_server: return "kill_server";
    case step_kind::stall_server: return "stall_server";
    case step_kind::cut_servers: return "cut_servers";
    case step_kind::isolate_server: return "isolate_server";
    case step_kind::lag_server: return "lag_server";
    case step_kind::expire: return "expire";
    case step_kind::wipe: return "wipe";
    case step_kind::delete_tree: return "delete_tree";
    case step_kind::restore: return "restore";
    case step_kind::fail_login: return "fail_login";
    case step_kind::drop_replies: return "drop_replies";
    case step_kind::throttle: return "throttle";
    case step_kind::age_versions: return "age_versions";
    case step_kind::rewrite: return "rewrite";
    case step_kind::host_clock: return "host_clock";
    case step_kind::server_clock: return "server_clock";
    case step_kind::quota: return "quota";
    case step_kind::load: return "load";
    case step_kind::slow_handshakes: return "slow_handshakes";
    case step_kind::dns_outage: return "dns_outage";
    case step_kind::move_server: return "move_server";
    case step_kind::stall_follower: return "stall_follower";
    case step_kind::hold_write: return "hold_write";
  }
  return "?";
}

}  // namespace zkr::testing

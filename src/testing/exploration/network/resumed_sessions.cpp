#include "testing/exploration/network/resumed_sessions.hpp"

#include <algorithm>

#include "testing/exploration/random_source.hpp"

namespace zkr::testing {

exploration_schedule with_resumed_sessions(exploration_schedule drawn) {
  using std::chrono::milliseconds;
  random_source random(drawn.world.seed ^ 0x71c4e7U);
  auto& world = drawn.world;
  auto& steps = drawn.steps;
  // Make the session timeout long, so that a lease can outlast an election plus the shorter timeout of a resumed session.
  drawn.session_timeout = std::max<duration>(drawn.session_timeout, 16 * world.tick_time);
  const auto timeout = drawn.session_timeout;
  world.servers = std::max<std::size_t>(world.servers, 3);
  // A lease needs a session timeout of somewhat more than two ticks. The latency is limited so that a write, which takes six
  // messages, needs at most 1/20 of the shortest timeout.
  const duration shortest = world.tick_time * 5 / 2;
  world.most_latency = std::min<duration>(world.most_latency, shortest / 120);
  const auto longest = timeout * 5 / 4;
  for (auto left = 1 + random.below(2); left > 0; --left) {
    step crash{.at = steps[random.below(steps.size())].at, .kind = step_kind::crash};
    crash.whom = random.below(drawn.contenders);
    crash.span = 20 * world.most_latency + random.until(timeout / 8);
    crash.offset = std::chrono::ceil<milliseconds>(shortest + random.of_any_size(longest - shortest));
    if (random.one_in(4)) crash.offset = std::chrono::ceil<milliseconds>(longest);
    steps.push_back(crash);
    if (random.one_in(4)) continue;
    const auto at = crash.at + crash.span + random.until(timeout);
    steps.push_back({.at = at, .kind = step_kind::cut, .whom = crash.whom, .span = random.until(2 * timeout)});
    const auto killed_at = at + random.of_any_size(timeout / 4);
    steps.push_back(
        {.at = killed_at, .kind = step_kind::kill_server, .whom = step::leader, .span = random.until(timeout)});
  }
  std::stable_sort(steps.begin(), steps.end(), [](const step& a, const step& b) { return a.at < b.at; });
  return drawn;
}

}  // namespace zkr::testing

#include "testing/exploration/network/lagging_crowd.hpp"

#include <algorithm>
#include <array>

#include "testing/exploration/random_source.hpp"

namespace zkr::testing {
namespace {

using std::chrono::milliseconds;

constexpr int crowd_bursts = 3;
constexpr int burst_waves = 3;
constexpr duration wave_period = milliseconds(50);
constexpr duration burst_period = milliseconds(400);

void draw_burst(random_source& random, exploration_schedule& into, duration begin) {
  const auto add = [&](duration from, duration within, step one) {
    one.at = from + random.until(within);
    into.steps.push_back(one);
  };
  // The last server wins the first election, so the other servers are followers. The lag is short on purpose. A follower
  // that is far behind rejects clients that have seen a later zxid, so those clients would never read its stale data.
  const auto followers = std::max<std::size_t>(into.world.servers - 1, 1);
  const auto lagging = random.below(followers);
  const auto length = burst_waves * wave_period;
  add(begin, milliseconds(1),
      {.kind = step_kind::lag_server, .whom = lagging, .span = length + wave_period, .count = 5 + random.below(10)});
  if (random.one_in(4))
    add(begin, length, {.kind = step_kind::kill_server, .whom = (lagging + 1) % followers, .span = wave_period});

  constexpr std::array actions = {step_kind::acquire, step_kind::release, step_kind::write};
  for (auto wave = begin; wave < begin + length; wave += wave_period) {
    const auto action = actions.at(random.below(actions.size()));
    for (std::size_t whom = 0; whom < into.contenders; ++whom) {
      add(wave, milliseconds(2), {.kind = action, .whom = whom});
      // The request that `lose_request` drops is often the read with which a client responds to a watch event.
      const auto fault = random.one_in(4) ? step_kind::drop : step_kind::lose_request;
      if (random.one_in(2)) add(wave, wave_period / 2, {.kind = fault, .whom = whom, .count = random.below(4)});
    }
  }
}

}  // namespace

exploration_schedule with_lagging_crowd(exploration_schedule drawn, const schedule_limits& within) {
  random_source random(drawn.world.seed ^ 0x1a66c20dU);
  auto& world = drawn.world;
  if (within.servers == 0) world.servers = std::max<std::size_t>(world.servers, 3);
  if (within.contenders == 0) drawn.contenders = 6 + random.below(3);
  world.least_latency = simulation_options().least_latency;
  world.most_latency = simulation_options().most_latency;

  // Postpone the existing steps until after the bursts. Their faults would otherwise keep many contenders out of a burst.
  // Only eight of these steps are kept, so that the run stays short.
  drawn.steps.resize(std::min<std::size_t>(drawn.steps.size(), 8));
  const auto delay = (crowd_bursts + 1) * burst_period;
  for (auto& one : drawn.steps) one.at += delay;
  for (auto& one : drawn.breaks) one.at += delay;
  for (int i = 1; i <= crowd_bursts; ++i) draw_burst(random, drawn, i * burst_period);
  std::stable_sort(drawn.steps.begin(), drawn.steps.end(), [](const step& a, const step& b) { return a.at < b.at; });
  return drawn;
}

}  // namespace zkr::testing

#include "testing/exploration/network/bulk_loads.hpp"

#include <algorithm>
#include <numeric>

#include "testing/exploration/dice.hpp"
#include "testing/exploration/words.hpp"
#include "testing/sim_process.hpp"

namespace zkr::testing {
namespace {

constexpr std::size_t largest_bulk_znode = 900'000;
/// The protocol's overhead per znode, including its entry in the list of children.
constexpr std::size_t bulk_overhead_bytes = 200;

std::string bulk_path(std::size_t number) { return "/bulk/" + std::to_string(number); }

std::size_t bytes_within(const simulation_options& world, duration span) {
  return static_cast<std::size_t>(std::chrono::duration<double>(span).count() *
                                  static_cast<double>(world.bytes_per_second));
}

}  // namespace

bulk_loads::bulk_loads(const exploration_schedule& schedule, simulation& world, recorder& into)
    : schedule_(schedule), world_(world), into_(into) {
  const auto is_load = [](const step& one) { return one.kind == step_kind::load; };
  if (schedule.world.bytes_per_second == 0 || std::none_of(schedule.steps.begin(), schedule.steps.end(), is_load))
    return;
  draw_sizes();
  create_znodes();
}

// The sizes go up to the limits of docs/design/core.md.
void bulk_loads::draw_sizes() {
  dice random(schedule_.world.seed ^ 0xb01dU);
  const auto within = [&](duration span) { return std::min(largest_bulk_znode, bytes_within(schedule_.world, span)); };
  const auto timeout = schedule_.session_timeout;
  if (random.one_in(2)) {
    const auto count = 40 + random.below(1 + random.below(400));
    return sizes_.assign(count, within(timeout) / count);
  }
  sizes_.assign(200 + random.below(200), random.below(200));
  const auto large = 1 + random.below(4);
  const auto among = random.one_in(2) ? large : sizes_.size();
  for (std::size_t i = 0; i < large; ++i) sizes_[random.below(among)] = within(timeout / 10) / large;
}

void bulk_loads::create_znodes() {
  auto& process = world_.add_process();
  static_cast<sim_process&>(process).host().bytes_per_second = 0;
  writer_ = process.connect().value();
  transaction all;
  all.create("/bulk", "");
  for (std::size_t i = 0; i < sizes_.size(); ++i) all.create(bulk_path(i), std::string(sizes_[i], 'x'));
  all.create("/bulk-sink", "");
  writer_.async_commit(std::move(all), {});
}

duration bulk_loads::time_for(std::size_t bytes, std::size_t round_trips) const {
  const std::chrono::duration<double> transfer(static_cast<double>(bytes) /
                                               static_cast<double>(schedule_.world.bytes_per_second));
  return std::chrono::ceil<duration>(2 * transfer) + static_cast<int>(2 * round_trips) * schedule_.world.most_latency;
}

bool bulk_loads::start(const step& one, participant& whom) {
  const bool has_load = std::any_of(running_.begin(), running_.end(), [&](const load& of) { return of.whom == &whom; });
  if (sizes_.empty() || has_load || !whom.able() || !world_.find("/bulk")) return false;
  const auto bytes = std::accumulate(sizes_.begin(), sizes_.end(), sizes_.size() * bulk_overhead_bytes);
  const auto open_calls = std::make_shared<std::size_t>(one.count == 0 ? 1 : sizes_.size());
  const auto done = [open_calls](const auto&) { --*open_calls; };
  auto& started = running_.emplace_back(load{&whom, into_.elapsed(), time_for(bytes, 30), open_calls});
  const call_options wait{.timeout = std::chrono::seconds(30)};
  if (one.count == 0) {
    const auto& world = schedule_.world;
    const bool has_one_watch = world.compatibility != server_compatibility::apache_3_5 &&
                               world.compatibility <= server_compatibility::apache_3_9;
    // Otherwise each znode takes two requests, of which the cache keeps 32 to 64 in flight.
    if (!has_one_watch) started.allowed += time_for(0, sizes_.size() / 16);
    started.cache.emplace(whom.client(), tree_cache_options{.path = "/bulk"}).async_start(done, wait);
  } else if (one.count == 1) {
    for (std::size_t i = 0; i < sizes_.size(); ++i) whom.client().async_get(bulk_path(i), done, {}, wait);
  } else {
    if (schedule_.world.servers > 1) started.allowed += time_for(0, 60);  // A write also travels between the servers.
    const auto largest = bytes_within(schedule_.world, schedule_.session_timeout / 20);
    for (const auto size : sizes_) {
      whom.client().async_set("/bulk-sink", std::string(std::min(size, largest), 'x'), any_version, done, wait);
    }
  }
  return true;
}

void bulk_loads::look() {
  std::erase_if(running_,
                [](const load& one) { return *one.open_calls == 0 || one.whom->now() == participant::state::dead; });
  for (auto& one : running_) {
    if (one.whom->session() != session_state::connected) {
      one.began = into_.elapsed();
      one.passes = one.cache ? 2 : 1;
    }
    if (into_.elapsed() <= one.began + one.passes * one.allowed ||
        into_.faults.explain_delay(one.whom->number(), one.began))
      continue;
    into_.judge().broken("loads end in time", "a load of " + std::to_string(sizes_.size()) +
                                                  " znodes took longer than " + in_seconds(one.allowed) + " s");
  }
}

}  // namespace zkr::testing

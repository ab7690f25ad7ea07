#include "sim/lease_figures.hpp"

#include <algorithm>
#include <cmath>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <random>

#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

constexpr duration session_timeout = 4s;

duration part_of(double timeouts) { return std::chrono::duration_cast<duration>(session_timeout * timeouts); }

/// A process whose client leads an election of its own.
struct holder {
  simulation::process* process = nullptr;
  double clock_rate = 1;
  time_point began{};  ///< When its clock was right.
  client zk;
  leadership lead;
  std::string path;
  time_point valid_until{};    ///< As it said last, by its own clock.
  time_point claimed_until{};  ///< The latest while it believed to hold, by the world's clock.
  bool silent = false;
  bool gave_up = false;  ///< Its lease had run out before: it may have removed the node itself.
  std::optional<time_point> gone;

  [[nodiscard]] time_point by_the_worlds_clock(time_point own) const {
    return began + duration(std::llround(static_cast<double>((own - began).count()) / clock_rate));
  }
};

enum class fault : std::uint8_t {
  clients_cut,
  follower_stopped,
  leader_stopped,
  follower_cut,
  follower_deaf,
  follower_mute,
  leader_isolated,
  leader_killed,
  links_flap,
};
constexpr std::uint64_t faults = 9;

class lease_run {
 public:
  lease_run(std::uint64_t seed, const lease_case& of)
      : random_(seed * 7919 + 1),
        follower_timeout_(follower_timeout(of)),
        world_({.seed = seed,
                .servers = 3,
                .sync_limit = static_cast<std::size_t>(follower_timeout_ / (session_timeout / of.ticks)),
                .tick_time = session_timeout / of.ticks,
                .most_latency = random_() % 4 == 0 ? 40ms : 2ms}) {
    const bool stay = random_() % 2 == 0;
    for (std::size_t i = 0; i < 6; ++i) {
      auto& one = holders_.emplace_back();
      one.process = &world_.add_process();
      one.clock_rate = i % 2 == 0 ? 1 - of.clock_error : 1 + of.clock_error;
      one.process->set_clock_rate(one.clock_rate);
      if (stay) one.process->use_servers({i / 2});
      client_options options{.session_timeout = session_timeout, .on_session_loss = session_loss::stay_closed};
      if (of.counts_by == lease_case::rule::asserted) {
        options.tick_time = session_timeout / of.ticks;
      }
      one.began = world_.now();
      one.zk = one.process->connect(std::move(options)).value();
      leader_election(one.zk, {.path = "/e/" + std::to_string(i)}).async_campaign([&one](result<leadership> won) {
        if (won) one.lead = *std::move(won);
      });
    }
  }

  lease_figures measure() {
    const bool all_lead = world_.run_until(
        [&] { return std::all_of(holders_.begin(), holders_.end(), [](const auto& one) { return one.lead.held(); }); });
    if (!all_lead) return {.endless = holders_.size()};
    for (auto& one : holders_) one.path = one.lead.path();
    pass_until(world_.now() + between(0, 0.5));
    if (random_() % 2 == 0) wait_for_a_renewal();
    plan_fault(static_cast<fault>(random_() % faults));
    for (auto at = plan_.begin(); at != plan_.end(); ++at) {
      pass_until(at->first);
      at->second();
    }
    (void)world_.run_until([&] { return look(), all_gone(); });
    return verdict();
  }

 private:
  // Leaders and followers bear each other's silence for T/2, T or 2 T.
  duration follower_timeout(const lease_case& of) {
    const auto tick = session_timeout / of.ticks;
    const auto wanted = session_timeout / 2 * (std::int64_t{1} << random_() % 3);
    return std::max<std::int64_t>(1, wanted / tick) * tick;
  }
  duration between(double least, double most) {
    return part_of(std::uniform_real_distribution<>(least, most)(random_));
  }

  void look() {
    const auto now = world_.now();
    for (auto& one : holders_) {
      if (!one.lead.held()) continue;
      one.valid_until = one.lead.valid_until();
      one.claimed_until = std::max(one.claimed_until, one.by_the_worlds_clock(one.valid_until));
    }
    if (plan_.empty()) return;
    const auto nodes = world_.nodes("/e/");
    for (auto& one : holders_) {
      if (!one.gone && !std::binary_search(nodes.begin(), nodes.end(), one.path)) one.gone = now;
    }
  }
  [[nodiscard]] bool all_gone() const {
    return std::all_of(holders_.begin(), holders_.end(), [](const auto& one) { return one.gone.has_value(); });
  }
  void pass_until(time_point at) {
    const auto left = std::max(at - world_.now(), duration(0));
    (void)world_.run_until([&] { return look(), false; }, left);
    world_.run_for(std::max(at - world_.now(), duration(0)));
  }

  /// What the rule rests on is what comes between a heartbeat and the next ping: faults aim at that, too.
  void wait_for_a_renewal() {
    auto& whose = holders_[random_() % holders_.size()];
    look();
    const auto before = whose.valid_until;
    (void)world_.run_until([&] { return look(), whose.valid_until != before; }, session_timeout);
    pass_until(world_.now() + between(0, 0.01));
  }

  void plan_fault(fault what) {
    const auto begins = world_.now();
    auto ends = begins;
    const auto lasts = [&](duration length, std::function<void()> begin, std::function<void()> end) {
      plan_.emplace(ends, std::move(begin));
      ends += length;
      plan_.emplace(ends, std::move(end));
    };
    const auto leader = world_.leader().value_or(0);
    const auto follower = (leader + 1 + random_() % 2) % 3;
    const auto cut = [this, leader, follower](cut_way lost) {
      return [this, leader, follower, lost] { world_.cut_servers(follower, leader, lost); };
    };
    const auto heal = [this] { world_.heal_servers(); };
    switch (what) {
      case fault::clients_cut:
        lasts(
            between(0.6, 1.0),
            [this] {
              for (auto& one : holders_) one.process->cut();
            },
            [this] {
              for (auto& one : holders_) {
                if (!one.silent) one.process->heal();
              }
            });
        break;
      case fault::follower_stopped:
      case fault::leader_stopped: {
        const auto whom = what == fault::leader_stopped ? leader : follower;
        lasts(
            between(0.45, 1.35), [this, whom] { world_.pause_server(whom); },
            [this, whom] { world_.resume_server(whom); });
        break;
      }
      case fault::follower_cut: lasts(between(0.3, 2.0), cut(cut_way::both), heal); break;
      case fault::follower_deaf: lasts(between(0.3, 2.0), cut(cut_way::back), heal); break;
      case fault::follower_mute: lasts(between(0.3, 2.0), cut(cut_way::there), heal); break;
      case fault::leader_isolated:
        lasts(
            between(0.6, 2.5), [this, leader] { world_.isolate_server(leader); }, heal);
        break;
      case fault::leader_killed:
        lasts(
            between(0.1, 1.5), [this, leader] { world_.kill_server(leader); },
            [this, leader] { world_.start_server(leader); });
        break;
      case fault::links_flap:
        for (int i = 0; i < 4; ++i) {
          lasts(between(0.1, 0.45), cut(cut_way::both), heal);
          ends += between(0.005, 0.075);
        }
        break;
    }
    for (auto& one : holders_) {
      const auto amid = std::chrono::duration<double>(ends - begins) / session_timeout;
      const auto when = begins + between(0, amid + 0.5);
      plan_.emplace(when, [&one] {
        one.silent = true;
        one.gave_up = !one.lead.held();
        one.process->cut();
      });
    }
  }

  [[nodiscard]] lease_figures verdict() const {
    lease_figures found;
    for (const auto& one : holders_) {
      if (!one.gone) {
        ++found.endless;
        continue;
      }
      const auto slack = std::chrono::duration<double>(*one.gone - one.claimed_until) / session_timeout;
      if (slack < 0) ++found.too_long;
      if (one.gave_up) continue;
      ++found.sessions;
      found.least = std::min(found.least, slack);
    }
    return found;
  }

  std::mt19937_64 random_;
  const duration follower_timeout_;
  simulation world_;
  std::deque<holder> holders_;
  std::multimap<time_point, std::function<void()>> plan_;
};

}  // namespace

void lease_figures::add(const lease_figures& other) noexcept {
  sessions += other.sessions;
  too_long += other.too_long;
  endless += other.endless;
  least = std::min(least, other.least);
}

lease_figures measure_leases(std::uint64_t seed, const lease_case& of) { return lease_run(seed, of).measure(); }

double least_by_margin(double clock_error) noexcept { return 1 - 0.9 / (1 - clock_error); }

}  // namespace zkr::testing

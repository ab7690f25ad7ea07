#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Leases must hold if a server negotiates a shorter timeout, throttles requests or stalls.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

/// Three members that bear each other's silence for long, and clients that contend for one lock.
struct contended_lock {
  static constexpr duration term = 10s;
  simulation world;

  explicit contended_lock(std::uint64_t seed = 1) : world({.seed = seed, .servers = 3, .sync_limit = 60}) {
    EXPECT_TRUE(world.run_until([&] { return world.serves(0) && world.serves(1) && world.serves(2); }));
  }
  /// The n-th server that does not lead.
  [[nodiscard]] std::size_t follower(std::size_t n) const { return n < world.leader().value() ? n : n + 1; }

  struct contender {
    simulation::process& process;
    client zk;
    held_lock lock = {};
    std::stop_token lost = {};
  };
  /// Somebody who knows one server only, and asks for the lock.
  std::unique_ptr<contender> add(std::size_t server, duration timeout = term) {
    auto& process = world.add_process();
    process.use_servers({server});
    auto one = std::make_unique<contender>(
        contender{process, process.connect({.session_timeout = timeout, .start = start_mode::background}).value()});
    mutex(one->zk, {.path = "/lock"}).async_acquire([to = one.get()](result<held_lock> got) {
      to->lock = std::move(got).value();
      to->lost = to->lock.lost();
    });
    return one;
  }
  [[nodiscard]] bool wait_for(const contender& one) {
    return world.run_until([&] { return one.lock.held(); });
  }
};

TEST(sim_lease_faults, a_server_that_grants_less_than_before_shortens_the_lease) {
  contended_lock at;
  const auto one = at.add(at.follower(0));
  ASSERT_TRUE(at.wait_for(*one));
  const auto two = at.add(at.follower(1));
  for (std::size_t server = 0; server < 3; ++server) at.world.limit_sessions(server, 2s);
  at.world.drop_connections(one->process);
  ASSERT_TRUE(at.world.run_until([&] { return one->zk.session().timeout == 2s; }));
  EXPECT_LT(one->lock.remaining(), 2s);
  one->process.cut();
  ASSERT_TRUE(at.wait_for(*two));
  EXPECT_FALSE(one->lock.held()) << "for another " << one->lock.remaining() / 1ms << " ms";
  EXPECT_TRUE(one->lost.stop_requested());
}

// Its follower answers, and passes nothing on.
TEST(sim_lease_faults, throttled_heartbeats_renew_no_lease) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    contended_lock at(seed);
    const auto one = at.add(at.follower(0), 4s);
    ASSERT_TRUE(at.wait_for(*one));
    const auto two = at.add(at.follower(1));
    at.world.run_for(3s + seed * 211ms);
    at.world.throttle_server(at.follower(0), true);
    at.world.isolate_server(at.follower(0));
    ASSERT_TRUE(at.wait_for(*two));
    EXPECT_FALSE(one->lock.held()) << "for another " << one->lock.remaining() / 1ms << " ms";
  }
}

// The follower receives the leader's pings late, together with the commit of the next renewal, and its replies are lost.
// The client then has two acknowledged renewals, but the leader has counted neither as activity of the session.
TEST(sim_lease_faults, a_lease_does_not_count_from_a_renewal_that_the_follower_has_not_reported) {
  // The client's pings keep the session alive too, so try renewals at different distances from the last ping.
  for (int renewals = 1; renewals <= 8; ++renewals) {
    SCOPED_TRACE(renewals);
    contended_lock at;
    const auto leader = at.world.leader().value();
    const auto one = at.add(at.follower(0));
    ASSERT_TRUE(at.wait_for(*one));
    for (int i = 0; i < renewals; ++i) {
      const auto before = one->lock.valid_until();
      ASSERT_TRUE(at.world.run_until([&] { return one->lock.valid_until() > before; }));
    }
    at.world.cut_servers(leader, at.follower(0), cut_way::there);
    const auto zxid = at.world.last_zxid();
    ASSERT_TRUE(at.world.run_until([&] { return at.world.last_zxid() > zxid; }));
    at.world.heal_servers();
    at.world.cut_servers(leader, at.follower(0), cut_way::back);
    const auto two = at.add(at.follower(1));
    ASSERT_TRUE(at.wait_for(*two));
    EXPECT_FALSE(one->lock.held()) << "for another " << one->lock.remaining() / 1ms << " ms";
    EXPECT_TRUE(one->lost.stop_requested());
  }
}

TEST(sim_lease_faults, throttled_heartbeats_end_no_lease) {
  for (int phase = 0; phase < 40; ++phase) {
    SCOPED_TRACE(phase);
    contended_lock at;
    const auto one = at.add(at.follower(0));
    ASSERT_TRUE(at.wait_for(*one));
    at.world.run_for(contended_lock::term + phase * contended_lock::term / 100);
    at.world.throttle_server(at.follower(0), true);
    at.world.run_for(contended_lock::term / 20);
    at.world.throttle_server(at.follower(0), false);
    EXPECT_FALSE(at.world.run_until([&] { return !one->lock.held(); }, 3 * contended_lock::term));
    EXPECT_FALSE(one->lock.at_risk().stop_requested());
  }
}

/// Eight leaderships with the defaults, at members as `zkr ensemble init` sets them up.
struct held_everywhere {
  simulation world;
  std::vector<std::unique_ptr<contended_lock::contender>> holders;

  explicit held_everywhere(std::uint64_t seed) : world({.seed = seed, .servers = 3, .sync_limit = 3, .tick_time = 1s}) {
    for (int i = 0; i < 8; ++i) {
      auto& process = world.add_process();
      holders.push_back(std::make_unique<contended_lock::contender>(contended_lock::contender{
          process, process.connect({.session_timeout = 20s, .start = start_mode::background}).value()}));
      mutex(holders.back()->zk, {.path = "/lock-" + std::to_string(i)})
          .async_acquire([to = holders.back().get()](result<held_lock> got) { to->lock = std::move(got).value(); });
    }
    EXPECT_TRUE(world.run_until([&] { return held() == holders.size(); }));
  }
  [[nodiscard]] std::size_t held() const {
    return static_cast<std::size_t>(
        std::count_if(holders.begin(), holders.end(), [](const auto& one) { return one->lock.held(); }));
  }
  [[nodiscard]] std::size_t warned() const {
    return static_cast<std::size_t>(std::count_if(
        holders.begin(), holders.end(), [](const auto& one) { return one->lock.at_risk().stop_requested(); }));
  }
};

TEST(sim_lease_faults, a_member_that_stands_still_or_dies_warns_no_holder) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    held_everywhere at(seed);
    for (std::size_t server = 0; server < 3; ++server) {
      for (const bool dies : {false, true}) {
        SCOPED_TRACE(::testing::Message() << "seed " << seed << ", server " << server << (dies ? " dies" : " freezes")
                                          << (at.world.leader() == server ? ", the leader" : ""));
        at.world.run_for(25s + seed * 417ms);
        dies ? at.world.kill_server(server) : at.world.pause_server(server);
        at.world.run_for(30s);
        dies ? at.world.start_server(server) : at.world.resume_server(server);
        at.world.run_for(10s);
        EXPECT_EQ(at.held(), 8U);
        ASSERT_EQ(at.warned(), 0U);
      }
    }
  }
}

}  // namespace
}  // namespace zkr::testing

#include <gtest/gtest.h>

#include "sim/ensemble_world.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// A server that does not answer a holder's heartbeats is left for another, in time for the lease where that can be.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

constexpr duration T = 10s;
/// What answers take that come too late for a lease, and in time for the client's own patience with a silent server.
constexpr duration slow = T * 36 / 100;

/// A client that knows the servers named and holds a lock; at which of them it begins, the seed decides.
struct holder {
  simulation& world;
  simulation::process& process;
  client zk;
  std::size_t server = 0;
  held_lock lock;

  holder(simulation& in, std::vector<std::size_t> servers, client_options options = {.session_timeout = T})
      : world(in), process(in.add_process()) {
    process.use_servers(std::move(servers));
    zk = process.connect(std::move(options)).value();
    mutex own(zk, {.path = "/lock"});
    own.async_acquire([this](result<held_lock> got) { lock = std::move(got).value(); });
    EXPECT_TRUE(world.run_until([&] { return lock.held(); }));
    server = process.server().value();
  }
  [[nodiscard]] std::uint64_t moves() const { return zk.session().connection - 1; }
  /// @return whether it holds without a break for so long.
  [[nodiscard]] bool holds_for(duration span) {
    return !world.run_until([&] { return !lock.held(); }, span);
  }
};

enum class fault { pauses, is_cut_off, hears_nothing, is_not_heard, loses_the_ensemble };

void strike(ensemble_world& at, holder& one, fault what) {
  switch (what) {
    case fault::pauses: return at.world.pause_server(one.server);
    case fault::is_cut_off: return one.process.cut(one.server);
    case fault::hears_nothing: return one.process.cut(one.server, cut_way::there);
    case fault::is_not_heard: return one.process.cut(one.server, cut_way::back);
    case fault::loses_the_ensemble: return at.world.isolate_server(one.server);
  }
}

class stalled_server : public ::testing::TestWithParam<fault> {};

// The member answers no heartbeat from some moment between two of them on.
TEST_P(stalled_server, of_a_holder_is_left_and_the_lock_is_held_throughout) {
  for (const bool asserted : {false, true}) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      SCOPED_TRACE(seed);
      ensemble_world at(seed);
      client_options options{.session_timeout = T};
      if (asserted) options.tick_time = ensemble_world::tick;
      holder one(at.world, {at.follower(0), at.follower(1)}, options);
      const auto session = one.zk.session();
      at.world.run_for(T + seed * T / 40);
      ASSERT_TRUE(one.lock.held());
      strike(at, one, GetParam());
      EXPECT_TRUE(one.holds_for(3 * T));
      EXPECT_EQ(one.zk.session().id, session.id);
      EXPECT_GE(one.moves(), 1U);
    }
  }
}

INSTANTIATE_TEST_SUITE_P(all, stalled_server,
                         ::testing::Values(fault::pauses, fault::is_cut_off, fault::hears_nothing, fault::is_not_heard,
                                           fault::loses_the_ensemble));

TEST(sim_stalled_server, is_left_even_if_the_holder_has_just_left_another) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    ensemble_world at(seed);
    holder one(at.world, {0, 1, 2});
    at.world.run_for(T);
    one.process.cut(one.server);
    ASSERT_TRUE(at.world.run_until([&] { return one.moves() == 1; }));
    at.world.run_for(seed * T / 20);
    one.process.cut(one.process.server().value());
    EXPECT_TRUE(one.holds_for(3 * T)) << "seed " << seed;
  }
}

TEST(sim_stalled_server, is_left_in_time_for_a_read_with_the_default_options) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    simulation world({.seed = seed, .servers = 3, .tick_time = 2s});
    auto& process = world.add_process();
    auto zk = process.connect().value();
    world.run_for(30s + 1300ms * seed);
    ASSERT_EQ(zk.session().timeout, 40s);
    process.cut(process.server().value());
    std::optional<bool> was_read;
    zk.async_get("/", [&](const result<node>& found) { was_read = found.has_value(); });
    EXPECT_TRUE(world.run_until([&] { return was_read.has_value(); }));
    EXPECT_EQ(was_read, true) << seed;
  }
}

TEST(sim_stalled_server, is_not_left_before_a_longer_operation_timeout_requires_it) {
  for (const auto& [timeout, pause] : {std::pair(15s, 12s), std::pair(60s, 20s)}) {
    simulation world({.tick_time = 2s});
    auto zk = world.add_process().connect({.operation_timeout = timeout}).value();
    world.run_for(1s);
    world.pause_server(0);
    std::optional<bool> was_written;
    zk.async_create("/a", "", {}, [&](const result<created>& made) { was_written = made.has_value(); });
    world.run_for(pause);
    world.resume_server(0);
    world.run_for(1s);
    EXPECT_EQ(was_written, true);
  }
}

TEST(sim_stalled_server, behind_a_single_address_is_left_but_not_stormed) {
  ensemble_world at;
  holder one(at.world, {at.follower()});
  at.world.lag_server(one.server, slow);
  EXPECT_TRUE(at.world.run_until([&] { return !one.lock.held(); }));
  at.world.run_for(20 * T);
  EXPECT_GE(one.moves(), 1U);
  EXPECT_LE(one.moves(), 5U);
}

// Answers come, and too late on every server: moving helps nobody, and costs the ensemble a session's move each time.
TEST(sim_stalled_server, slow_ensemble_is_not_stormed) {
  ensemble_world at;
  holder one(at.world, {0, 1, 2});
  for (std::size_t server = 0; server < 3; ++server) at.world.lag_server(server, slow);
  // Somebody wants something all the time, so heartbeats go on when leases have run out.
  mutex again(one.zk, {.path = "/other"});
  for (int turn = 0; turn < 100; ++turn) {
    again.async_acquire([](const result<held_lock>&) {}, {.timeout = T});
    at.world.run_for(T);
  }
  EXPECT_GE(one.moves(), 2U);
  EXPECT_LE(one.moves(), 11U) << "0, 1, 3, 7, 15, 31 T, and every 16 T from there";
}

TEST(sim_stalled_server, commits_that_take_a_thirtieth_of_the_time_out_move_nobody) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    ensemble_world at(seed);
    holder one(at.world, {0, 1, 2});
    for (std::size_t server = 0; server < 3; ++server) at.world.lag_server(server, T / 60);
    EXPECT_TRUE(one.holds_for(20 * T));
    EXPECT_EQ(one.moves(), 0U);
  }
}

}  // namespace
}  // namespace zkr::testing

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "sim/subjects/subjects.hpp"
#include "testing/sim_process.hpp"
#include "zkrecipes/idempotent.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

// The limits in docs/design/core.md, at the default session timeout: how much a holder may move over its connection.
namespace zkr::testing::narrow_link_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t four_megabits = 500'000;
constexpr auto round_trip = 80ms;

struct narrow_link : ::testing::Test {
  std::string path_of(std::size_t number) const { return "/t/" + std::to_string(10'000 + number) + leaf; }

  /// Creates the znodes, and returns the time within which a client must have read them.
  duration fill(const std::vector<std::size_t>& sizes) {
    auto& process = world.add_process();
    static_cast<sim_process&>(process).host().bytes_per_second = 0;
    writer = process.connect().value();
    writer.async_create("/t", {}, {}, {});
    std::size_t bytes = 0;
    for (const auto size : sizes) {
      if (!leaf.empty()) writer.async_create(std::string(parent_path(path_of(znodes))), {}, {}, {});
      writer.async_create(path_of(znodes++), std::string(size, 'x'), {}, {});
      bytes += size + 100;
    }
    world.run_for(1s);
    return static_cast<int>(2 * bytes * 1000 / four_megabits) * 1ms + 30 * round_trip;
  }
  void acquire() {
    lock.async_acquire([this](result<held_lock> got) { held = std::move(got).value(); });
    ASSERT_TRUE(world.run_until([this] { return held.held(); }));
  }
  /// Returns how long it takes to read all znodes with one request for each.
  duration read_all() {
    const auto began = world.now();
    const auto left = std::make_shared<std::size_t>(znodes);
    for (std::size_t i = 0; i < znodes; ++i) {
      holder.async_get(path_of(i), [left](const result<node>& got) { *left -= got ? 1 : 0; }, {}, {.timeout = 10min});
    }
    EXPECT_TRUE(world.run_until([&] { return *left == 0; }, 10min));
    return world.now() - began;
  }
  duration load_cache() {
    const auto began = world.now();
    tree_cache cache(holder, {.path = "/t"});
    cache.async_start({});
    EXPECT_TRUE(world.run_until([&] { return cache.snapshot()->state == freshness::fresh; }, 10min));
    return world.now() - began;
  }
  void expect_undisturbed() {
    EXPECT_TRUE(held.held());
    EXPECT_EQ(holder.session().connection, 1U);
  }

  simulation world{{.tick_time = 2s,
                    .least_latency = round_trip / 2,
                    .most_latency = round_trip / 2,
                    .bytes_per_second = four_megabits}};
  simulation::process& host = world.add_process();
  client holder = host.connect().value();
  client writer;
  mutex lock{holder, {.path = "/lock"}};
  held_lock held;
  std::size_t znodes = 0;
  std::string leaf;  ///< If it is not empty, each znode has this name under a parent of its own.
};

struct tree_shape {
  std::size_t count;
  std::size_t bytes;
  std::size_t large = 0;  ///< So many of the znodes, at random places, have 900 kB instead.
};

struct narrow_link_trees : narrow_link, ::testing::WithParamInterface<tree_shape> {};

TEST_P(narrow_link_trees, are_loaded_in_time_by_a_holder_that_keeps_its_lock_and_its_server) {
  std::vector<std::size_t> sizes(GetParam().count, GetParam().bytes);
  std::minstd_rand random(1);
  for (std::size_t i = 0; i < GetParam().large; ++i) sizes[random() % sizes.size()] = 900'000;
  const auto allowed = fill(sizes);
  acquire();
  EXPECT_LE(load_cache(), allowed);
  EXPECT_LE(read_all(), allowed);
  expect_undisturbed();
}

INSTANTIATE_TEST_SUITE_P(shapes, narrow_link_trees,
                         ::testing::Values(tree_shape{6000, 2000}, tree_shape{300, 40'000}, tree_shape{30, 500'000},
                                           tree_shape{3000, 100, 1}, tree_shape{8000, 100, 10}));

TEST_F(narrow_link, a_server_that_sends_one_long_reply_is_not_left) {
  (void)fill({1'000'000});
  acquire();
  for (auto pause = 20s; pause < 26s; ++pause) {  // The reply meets each phase of the renewals.
    holder.async_get_all(std::vector(8, path_of(0)), {}, {.timeout = 30s});  // It takes 16 s, which is more than T/3.
    world.run_for(16s + pause);
  }
  expect_undisturbed();
}

TEST_F(narrow_link, a_reply_may_take_longer_than_a_server_may_be_silent) {
  (void)fill({1'000'000});
  bool succeeded = false;
  holder.async_get_all(std::vector(9, path_of(0)), [&](const auto& got) { succeeded = got.has_value(); },
                       {.timeout = 30s});
  world.run_for(31s);
  EXPECT_TRUE(succeeded);
}

TEST_F(narrow_link, a_flood_that_begins_during_the_acquisition_does_not_cost_the_lock) {
  (void)fill(std::vector<std::size_t>(300, 50'000));
  acquire();
  lock.async_acquire([this](result<held_lock> got) { held = std::move(got).value(); });
  held = {};
  world.run_for(round_trip / 2);
  (void)read_all();
  world.run_for(1s);
  expect_undisturbed();
}

TEST_F(narrow_link, only_a_client_that_holds_or_awaits_a_grant_has_a_send_window) {
  (void)fill(std::vector<std::size_t>(100, 10));
  EXPECT_LT(read_all(), 2 * round_trip);
  acquire();
  EXPECT_GT(read_all(), 3 * round_trip);
  held = {};
  world.run_for(1s);
  EXPECT_LT(read_all(), 2 * round_trip);
}

TEST_F(narrow_link, single_calls_between_two_bursts_leave_the_window_open) {
  (void)fill(std::vector<std::size_t>(100, 10));
  acquire();
  (void)read_all();
  holder.async_set(path_of(0), "x", any_version, {});
  holder.async_get(path_of(0), {});
  world.run_for(2 * round_trip);
  EXPECT_LT(read_all(), 2 * round_trip);
}

TEST_F(narrow_link, a_reconnect_during_a_load_does_not_delay_other_calls) {
  const auto allowed = fill(std::vector<std::size_t>(3000, 2000));
  acquire();
  tree_cache cache(holder, {.path = "/t"});
  cache.async_start({});
  world.run_for(3s);
  world.drop_connections(host);
  world.run_for(2s);
  held = {};
  EXPECT_TRUE(world.run_until([&] { return world.nodes("/lock/").empty(); }, 1s));
  EXPECT_TRUE(world.run_until([&] { return cache.snapshot()->state == freshness::fresh; }, allowed / 2));
}

/// The parameters are the leaf and the polled znode.
struct narrow_link_polls : narrow_link, ::testing::WithParamInterface<std::tuple<std::string, std::string>> {};
INSTANTIATE_TEST_SUITE_P(layouts, narrow_link_polls,
                         ::testing::Combine(::testing::Values("", "/data"), ::testing::Values("/t", "/t/version")));

TEST_P(narrow_link_polls, do_not_widen_the_window_for_large_znodes) {
  leaf = std::get<0>(GetParam());
  (void)fill(std::vector<std::size_t>(60, 250'000));
  writer.async_create("/t/version", "1", {}, {});
  acquire();
  for (const auto interval : {100ms, 10ms}) {
    for (const auto& exclude : {std::vector<std::string>(), std::vector<std::string>{"one watch for each znode"}}) {
      tree_cache cache(holder, {.path = "/t", .exclude = exclude});
      cache.async_start({});
      for (const auto end = world.now() + 1min; cache.snapshot()->state != freshness::fresh; world.run_for(interval)) {
        ASSERT_LT(world.now(), end);
        holder.async_get(std::get<1>(GetParam()), {});
      }
      world.run_for(5s);
    }
  }
  expect_undisturbed();
  EXPECT_FALSE(held.at_risk().stop_requested());
}

TEST_F(narrow_link, closing_sends_the_writes_that_wait_for_the_window) {
  (void)fill({0});
  acquire();
  for (int i = 0; i < 100; ++i) holder.async_set(path_of(0), std::string(1000, 'x'), any_version, {});
  holder.close();
  world.run_for(5s);
  EXPECT_EQ(world.find(path_of(0))->stat.version, 100);
}

TEST_F(narrow_link, a_burst_of_writes_does_not_inherit_the_window_of_a_faster_time) {
  (void)fill({0});
  acquire();
  for (const auto bandwidth : {1000 * four_megabits, four_megabits}) {
    static_cast<sim_process&>(host).host().bytes_per_second = bandwidth;
    for (int i = 0; i < 1000; ++i)
      holder.async_set(path_of(0), std::string(10'000, 'x'), any_version, {}, {.timeout = 1min});
    world.run_for(30s);
  }
  EXPECT_EQ(world.find(path_of(0))->stat.version, 2000);
  expect_undisturbed();
}

TEST_F(narrow_link, writes_that_are_larger_than_the_first_window_still_widen_it) {
  (void)fill({0});
  acquire();
  static_cast<sim_process&>(host).host().bytes_per_second = 1000 * four_megabits;
  for (int i = 0; i < 60; ++i) holder.async_set(path_of(0), std::string(50'000, 'x'), any_version, {});
  world.run_for(6 * round_trip);
  EXPECT_EQ(world.find(path_of(0))->stat.version, 60);
}

TEST_F(narrow_link, an_operation_of_several_steps_times_out_without_failing_other_writes) {
  (void)fill({0});
  acquire();
  for (int i = 0; i < 100; ++i) holder.async_set(path_of(0), std::string(10'000, 'x'), any_version, {});
  async_idempotent_commit(holder, transaction().create("/impatient"), {}, {}, {.timeout = 500ms});
  world.run_for(100ms);
  holder.async_create("/patient", {}, {}, {});
  world.run_for(10s);
  EXPECT_FALSE(world.find("/impatient"));
  EXPECT_TRUE(world.find("/patient"));
}

TEST_F(narrow_link, restored_watches_let_renewals_pass_but_no_read) {
  (void)fill({});
  leaf = std::string(1000, 'p');
  int fired = 0;
  for (std::size_t i = 0; i < 6000; ++i) {
    holder.async_exists(path_of(i), {}, {.watch = [&](const watch_event&) { ++fired; }}, {.timeout = 1min});
  }
  world.run_for(1min);
  acquire();
  world.drop_connections(host);
  for (const std::size_t i : {0U, 3000U, 5999U}) writer.async_create(path_of(i), {}, {}, {});
  int fired_before_read = 0;
  holder.async_exists("/t", [&](const auto&) { fired_before_read = fired; }, {}, {.timeout = 1min});
  world.run_for(1min);
  EXPECT_EQ(fired_before_read, 3);
  EXPECT_FALSE(held.at_risk().stop_requested());
  EXPECT_EQ(holder.session().connection, 2U);
  holder.close();
  world.run_for(5s);
}

TEST(distant_server, fills_the_link_of_a_waiter_that_has_not_written_since_it_reconnected) {
  simulation world{{.least_latency = round_trip / 2, .most_latency = round_trip / 2}};
  auto first = world.add_process().connect({.session_timeout = 4s}).value();
  first.async_create("/data", std::string(20'000, 'x'), {}, {});
  held_lock held;
  mutex ahead(first, {.path = "/lock"});
  for (int i = 0; i < 4; ++i) ahead.async_acquire([&](auto got) { held = got ? *std::move(got) : held_lock(); });
  world.run_for(2s);
  auto& host = world.add_process();
  auto waiter = host.connect({.session_timeout = 4s}).value();
  mutex behind(waiter, {.path = "/lock"});
  behind.async_acquire({});
  world.run_for(10s);
  world.drop_connections(host);
  world.run_for(2s);

  int read = 0;
  for (int i = 0; i < 100; ++i) waiter.async_get("/data", [&](const result<node>& got) { read += got ? 1 : 0; });
  world.run_for(10 * round_trip);
  EXPECT_EQ(read, 100);
  waiter.close();
  first.close();
  world.run_for(5s);
}

TEST(random_loads, cost_no_holder_its_lease) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const auto run = play(mutex_subject(), draw_schedule(seed, {.rare_events = {step_kind::load}}));
    ASSERT_FALSE(run.violated) << timeline(run);
  }
}

}  // namespace
}  // namespace zkr::testing::narrow_link_test

#include <gtest/gtest.h>

#include "sim/one_client.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"

// Processes that stop, go on, start anew and have clocks of their own.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

TEST(sim_process, nothing_of_a_paused_process_runs_and_all_of_it_when_it_goes_on) {
  one_client at;
  ASSERT_TRUE(at.create("/a", "x"));
  std::optional<result<node>> got;
  at.zk.async_get("/a", [&](result<node> answer) { got.emplace(std::move(answer)); });
  at.process.pause();
  at.world.run_for(2s);
  EXPECT_FALSE(got);
  at.process.resume();
  at.world.run_for(10ms);
  ASSERT_TRUE(got);
  EXPECT_TRUE(*got);
  EXPECT_EQ(at.zk.session().generation, 1U);
}

TEST(sim_process, the_handler_of_a_call_that_never_completes_is_destroyed_with_the_simulation) {
  for (const bool crashes : {true, false}) {
    const auto calls = std::make_shared<int>(0);
    {
      one_client at;
      counter shared(at.zk, {.path = "/counter"});
      at.process.cut();
      shared.async_add(1, [calls](const result<std::int64_t>&) { ++*calls; });
      at.world.run_for(1ms);
      if (crashes) at.process.crash();
    }
    EXPECT_EQ(*calls, 0);
    EXPECT_EQ(calls.use_count(), 1) << "crashes: " << crashes;
  }
}

TEST(sim_process, time_that_is_waited_in_vain_passes_also_where_nothing_happens) {
  simulation world;
  const auto began = world.now();
  EXPECT_FALSE(world.run_until([] { return false; }, 3s));
  EXPECT_EQ(world.now(), began + 3s);
}

TEST(sim_process, session_of_a_process_that_is_paused_for_too_long_ends) {
  one_client at;  // 4 s
  ASSERT_TRUE(at.create("/mine", "", {.mode = create_mode::ephemeral}));
  at.process.pause();
  at.world.run_for(5s);
  EXPECT_TRUE(at.world.nodes("/mine").empty());
  at.process.resume();
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().generation == 2U; }));
}

TEST(sim_process, fresh_process_takes_the_place_of_the_old_one) {
  one_client at;
  ASSERT_TRUE(at.create("/mine", "", {.mode = create_mode::ephemeral}));
  bool late = false;
  at.zk.async_get("/mine", [&](const result<node>&) { late = true; });
  at.process.restart();
  auto again = at.process.connect().value();
  ASSERT_TRUE(at.world.run_until([&] { return again.session().state == session_state::connected; }));
  EXPECT_EQ(at.world.nodes("/mine").size(), 1U);  // the old session lives
  at.world.run_for(5s);
  EXPECT_TRUE(at.world.nodes("/mine").empty());
  EXPECT_FALSE(late);
}

TEST(sim_process, server_that_refuses_it_keeps_its_connection_and_takes_no_new_one) {
  one_client at;
  at.process.refuse(0, true);
  ASSERT_TRUE(at.create("/a"));
  at.world.drop_connections(at.process);
  at.world.run_for(1s);
  EXPECT_EQ(at.zk.session().state, session_state::suspended);
  at.process.refuse(0, false);
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::connected; }, 1s));
}

TEST(sim_process, sessions_whose_time_is_over_are_counted_and_closed_ones_are_not) {
  for (const std::size_t servers : {1U, 3U}) {
    SCOPED_TRACE(servers);
    simulation world({.servers = servers});
    auto& silent = world.add_process();
    auto zk = silent.connect({.session_timeout = 4s}).value();
    auto other = world.add_process().connect({.session_timeout = 4s}).value();
    const auto connected = [](client& one) { return one.session().state == session_state::connected; };
    ASSERT_TRUE(world.run_until([&] { return connected(zk) && connected(other); }));
    const auto id = zk.session().id;
    const auto closed = other.session().id;
    other.close();
    EXPECT_TRUE(world.run_until([&] { return !world.has_session(closed); }, 1s));
    world.run_for(1s);
    EXPECT_TRUE(world.has_session(id));
    EXPECT_EQ(world.expirations(), 0U);
    silent.crash();
    EXPECT_TRUE(world.run_until([&] { return !world.has_session(id); }, 6s));
    world.run_for(1s);
    EXPECT_EQ(world.expirations(), servers) << "each learns of it";
  }
}

TEST(sim_process, clock_goes_at_its_own_rate) {
  for (const double rate : {0.5, 1.0, 2.0}) {
    SCOPED_TRACE(rate);
    simulation world;
    auto& process = world.add_process();
    process.set_clock_rate(rate);
    auto zk = process.connect().value();
    ASSERT_TRUE(world.run_until([&] { return zk.session().state == session_state::connected; }));
    process.cut();
    const auto began = world.now();
    bool over = false;
    zk.async_get("/", [&](const result<node>&) { over = true; }, {}, {.timeout = 1s});
    ASSERT_TRUE(world.run_until([&] { return over; }));
    EXPECT_NEAR(std::chrono::duration<double>(world.now() - began).count(), 1 / rate, 1e-6);
  }
}

TEST(sim_process, link_to_a_server_can_be_cut_in_one_direction) {
  one_client at;
  ASSERT_TRUE(at.create("/a", "0"));
  at.process.cut(0, cut_way::back);
  std::optional<result<stat_t>> got;
  at.zk.async_set("/a", "1", any_version, [&](result<stat_t> answer) { got.emplace(std::move(answer)); });
  at.world.run_for(100ms);
  EXPECT_FALSE(got);
  at.process.heal();
  at.world.run_for(1ms);
  ASSERT_TRUE(got);
  EXPECT_EQ((*got)->version, 1);  // it had reached the server
}

TEST(sim_process, server_that_is_paused_answers_when_it_goes_on) {
  one_client at;
  at.world.pause_server(0);
  std::optional<result<node>> got;
  at.zk.async_get("/", [&](result<node> answer) { got.emplace(std::move(answer)); });
  at.world.run_for(1s);
  EXPECT_FALSE(got);
  at.world.resume_server(0);
  at.world.run_for(10ms);
  EXPECT_TRUE(got);
}

TEST(sim_process, connection_to_a_paused_server_that_is_killed_then_is_refused) {
  for (const std::size_t servers : {1U, 3U}) {
    SCOPED_TRACE(servers);
    simulation world({.servers = servers});
    world.run_for(2s);
    world.pause_server(0);
    auto& process = world.add_process();
    process.use_servers({0});
    const auto zk = process.connect().value();
    world.run_for(100ms);
    world.kill_server(0);
    world.run_for(10ms);
    EXPECT_EQ(zk.session().state, session_state::connecting);
    world.start_server(0);
    EXPECT_TRUE(world.run_until([&] { return zk.session().state == session_state::connected; }, 2s));
  }
}

TEST(sim_process, server_that_was_killed_keeps_sessions_and_data) {
  one_client at;
  ASSERT_TRUE(at.create("/mine", "", {.mode = create_mode::ephemeral}));
  at.world.kill_server(0);
  at.world.run_for(10s);
  EXPECT_EQ(at.zk.session().state, session_state::connecting);
  at.world.start_server(0);
  EXPECT_EQ(at.world.nodes("/mine").size(), 1U);
  at.world.run_for(5s);
  EXPECT_TRUE(at.world.nodes("/mine").empty());  // its whole time-out later
}

TEST(wall_clocks, a_host_keeps_its_own_across_a_restart) {
  simulation world;
  auto& wrong = world.add_process();
  const auto right = world.add_process().connect().value();
  world.step_clock(wrong, 1h);
  world.step_clock(wrong, -3h);
  wrong.restart();
  world.run_for(1s);
  EXPECT_EQ(recipes::wall_clock_now(wrong.connect().value()), world.wall_time() - 2h);
  EXPECT_EQ(recipes::wall_clock_now(right), world.wall_time());
}

TEST(wall_clocks, that_of_the_leader_dates_the_znodes) {
  for (const std::size_t servers : {1U, 3U}) {
    simulation world({.servers = servers});
    auto zk = world.add_process().connect().value();
    for (std::size_t i = 0; i < servers; ++i) world.step_server_clock(i, static_cast<int>(i + 1) * -1h);
    for (const std::string path : {"/first", "/second"}) {
      world.run_for(5s);
      zk.async_create(path, {}, {}, {});
      ASSERT_TRUE(world.run_until([&] { return world.find(path).has_value(); }));
      const auto leader = world.leader().value();
      const auto behind = world.wall_time().time_since_epoch() - world.find(path)->stat.mtime * 1ms;
      EXPECT_EQ(behind / 1min, 60 * static_cast<int>(leader + 1));
      if (servers > 1) world.kill_server(leader);
    }
  }
}

}  // namespace
}  // namespace zkr::testing

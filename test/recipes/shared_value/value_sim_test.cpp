#include <gtest/gtest.h>

#include <algorithm>

#include "sim/one_client.hpp"
#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/shared_value.hpp"

// Counters and shared values with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace value_sim_test {

using namespace std::chrono_literals;

constexpr duration session_timeout = 4s;
struct value_client : one_client {
  simulation::process& other_process = world.add_process();
  client other = other_process.connect({.session_timeout = session_timeout}).value();
  shared_value value{zk, {.path = "/v", .initial = "old"}};

  value_client() {
    EXPECT_TRUE(world.run_until([&] { return other.session().state == session_state::connected; }));
  }
  result<node> update(std::string to, call_options wait = {}) {
    return one_client::wait<node>(
        [&](auto done) { value.async_update([to](const std::string&) { return to; }, std::move(done), wait); });
  }
};

TEST(SharedValueInSimulation, updates_are_applied_once_whatever_is_lost) {
  at_every_step<value_client>([](value_client& at, auto fault) {
    fault();
    for (int i = 1; i <= 2; ++i) {
      const auto written = at.update("mine " + std::to_string(i));
      ASSERT_TRUE(written) << written.error().message();
      EXPECT_EQ(written->stat.version, i);
      const auto now = at.get("/v").value();
      EXPECT_EQ(now.data, "mine " + std::to_string(i));
      EXPECT_EQ(now.stat.mzxid, written->stat.mzxid);
      EXPECT_EQ(now.stat.mtime, written->stat.mtime);
    }
  });
}

TEST(SharedValueInSimulation, own_write_is_recognised_under_those_of_others_also_of_the_same_content) {
  for (const bool applied : {false, true}) {
    for (const auto* theirs : {"mine", "theirs"}) {
      value_client at;
      const auto seen = at.update("first").value();
      if (applied) {
        at.world.lose_next_reply(at.process);
      } else {
        at.world.lose_next_request(at.process);
      }
      std::optional<result<std::optional<stat_t>>> got;
      at.value.async_try_set("mine", seen.stat, [&](const result<std::optional<stat_t>>& answer) { got = answer; });
      ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::suspended; }));
      at.process.cut();
      ASSERT_TRUE(at.wait<stat_t>([&](auto done) { at.other.async_set("/v", theirs, any_version, std::move(done)); }));
      at.process.heal();
      ASSERT_TRUE(at.world.run_until([&] { return got.has_value(); }));
      ASSERT_TRUE(*got) << got->error().message();
      EXPECT_EQ((*got)->has_value(), applied) << theirs;
    }
  }
}

TEST(SharedValueInSimulation, a_deadline_says_whether_the_write_was_sent) {
  value_client at;
  ASSERT_TRUE(at.update("first"));
  at.process.cut();
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::suspended; }));
  const auto unsent = at.update("second", {.timeout = 500ms});
  EXPECT_EQ(unsent.error().code(), errc::timed_out);
  EXPECT_EQ(unsent.error().outcome(), outcome::not_applied);
  EXPECT_EQ(unsent.error().operation(), "shared_value");
  at.process.heal();

  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::connected; }));
  const auto seen = at.get("/v").value();
  at.process.cut();
  const auto sent = at.wait<std::optional<stat_t>>(
      [&](auto done) { at.value.async_try_set("second", seen.stat, std::move(done), {.timeout = 300ms}); });
  EXPECT_EQ(sent.error().code(), errc::timed_out);
  EXPECT_EQ(sent.error().outcome(), outcome::unknown);
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(at.update("third", {.stop = stop.get_token()}).error().code(), errc::cancelled);
}

TEST(SharedValueInSimulation, a_change_does_not_run_after_the_call_has_ended) {
  value_client at;
  at.process.cut();
  int runs = 0;
  bool ended = false;
  at.value.async_update(
      [&](const std::string&) {
        EXPECT_FALSE(ended);
        ++runs;
        return std::string("x");
      },
      [&](const result<node>& answer) {
        ended = true;
        EXPECT_EQ(answer.error().code(), errc::timed_out);
      },
      {.timeout = 300ms});
  ASSERT_TRUE(at.world.run_until([&] { return ended; }));
  at.process.heal();
  at.world.run_for(10s);
  EXPECT_EQ(runs, 0);
}

TEST(SharedValueInSimulation, a_session_that_ends_after_a_write_was_sent_leaves_it_unknown) {
  value_client at;
  const auto seen = at.update("first").value();
  at.world.lose_next_reply(at.process);
  std::optional<result<std::optional<stat_t>>> got;
  at.value.async_try_set("mine", seen.stat, [&](const result<std::optional<stat_t>>& answer) { got = answer; });
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::suspended; }));
  at.process.cut();
  ASSERT_TRUE(at.world.run_until([&] { return got.has_value(); }));
  EXPECT_EQ(got->error().code(), errc::session_lost);
  EXPECT_EQ(got->error().outcome(), outcome::unknown);
  at.process.heal();
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::connected; }));
  EXPECT_TRUE(at.update("second")) << "with a receipt of the new session";
}

TEST(CounterInSimulation, survives_in_a_container_of_another_recipe) {
  for (std::size_t step = 0; step < 12; ++step) {
    value_client at;
    ASSERT_TRUE(at.wait<created>([&](auto done) {
      at.other.async_create("/ids", "", {.mode = create_mode::container}, nullptr);
      at.other.async_create("/ids/lock", "", {.mode = create_mode::ephemeral}, std::move(done));
    }));
    step % 2 == 0 ? at.world.lose_next_request(at.process, step / 2) : at.world.lose_next_reply(at.process, step / 2);
    for (const std::int64_t first : {0, 10}) {
      const auto block =
          at.wait<id_block>([&](auto done) { counter(at.zk, {.path = "/ids"}).async_allocate(10, std::move(done)); });
      EXPECT_EQ(block.value().first, first);
      at.other.async_remove("/ids/lock", any_version, nullptr);
      at.world.run_for(2min);
    }
    EXPECT_EQ(at.world.nodes("/ids/").size(), 1U);
  }
}

TEST(CounterInSimulation, a_lagging_server_decides_no_set_and_no_comparison) {
  simulation world({.seed = 3, .servers = 3});
  ASSERT_TRUE(world.run_until([&] { return world.leader().has_value(); }));
  const auto leader = world.leader().value_or(0);
  const auto follower = (leader + 1) % 3;
  const auto counter_on = [&](std::size_t server) {
    auto& process = world.add_process();
    process.use_servers({server});
    return std::make_unique<client>(process.connect().value());
  };
  const auto near = counter_on(leader);
  const auto far = counter_on(follower);
  counter ahead(*near, {.path = "/n"});
  counter behind(*far, {.path = "/n"});
  const auto add = [&](std::int64_t delta) {
    return wait_for<std::int64_t>(world, [&](auto done) { ahead.async_add(delta, std::move(done)); }).value();
  };
  EXPECT_EQ(add(0), 0);
  world.run_for(2s);
  world.lag_server(follower, 100ms);
  EXPECT_EQ(add(5), 5);
  EXPECT_TRUE(wait_for<void>(world, [&](auto done) { behind.async_set(0, std::move(done)); }));
  EXPECT_EQ(add(7), 7);
  EXPECT_TRUE(wait_for<bool>(world, [&](auto done) { behind.async_compare_and_set(7, 8, std::move(done)); }).value());
}

TEST(CounterInSimulation, concurrent_additions_of_one_object_run_in_order_and_skip_those_that_have_ended) {
  value_client at;
  counter count(at.zk, {.path = "/n"});
  std::vector<std::int64_t> sums;
  for (int i = 0; i < 1000; ++i) {
    const auto note = [&](const result<std::int64_t>& sum) {
      if (sum) sums.push_back(*sum);
    };
    count.async_add(1, note, {.timeout = i % 2 == 0 ? duration(1min) : duration(1ns)});
  }
  at.world.run_for(30s);
  ASSERT_EQ(sums.size(), 500U);
  EXPECT_TRUE(std::ranges::is_sorted(sums));
  EXPECT_EQ(sums.back(), 500);
}

TEST(CounterInSimulation, starts_at_initial_in_a_znode_that_was_created_beforehand_whatever_is_lost) {
  at_every_step<value_client>([](value_client& at, auto fault) {
    ASSERT_TRUE(at.create("/ids"));
    counter ids(at.zk, {.path = "/ids", .initial = 500});
    EXPECT_EQ(at.wait<std::int64_t>([&](auto done) { ids.async_get(std::move(done)); }).value(), 500);
    fault();
    EXPECT_EQ(at.wait<id_block>([&](auto done) { ids.async_allocate(10, std::move(done)); }).value().first, 500);
  });
}

TEST(CounterInSimulation, has_no_number_in_an_emptied_znode_until_it_is_set) {
  value_client at;
  ASSERT_TRUE(at.create("/ids"));
  counter ids(at.zk, {.path = "/ids", .initial = 500});
  counter_change seen;
  const auto watching = ids.watch([&](const counter_change& now) { seen = now; });
  const auto allocate = [&] { return at.wait<id_block>([&](auto done) { ids.async_allocate(10, std::move(done)); }); };
  const auto set = [&] { return at.wait<void>([&](auto done) { ids.async_set(900, std::move(done)); }); };
  at.world.run_for(1s);
  EXPECT_EQ(seen.value, 500);
  ASSERT_TRUE(at.set("/ids", ""));
  EXPECT_EQ(code_of(allocate()), errc::data_inconsistency);
  at.world.run_for(1s);
  EXPECT_TRUE(seen.problem && !seen.value);
  EXPECT_EQ(code_of(set()), errc::ok);
  EXPECT_EQ(allocate().value().first, 900);
  ASSERT_TRUE(at.set("/ids", "10000000"));
  EXPECT_EQ(code_of(set()), errc::data_inconsistency) << "other clients use another format";
}

}  // namespace value_sim_test
}  // namespace zkr::testing

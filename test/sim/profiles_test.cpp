#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/profile_name.hpp"
#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

// The server profiles of the simulation, and how the client deals with servers that lack requests.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using enum server_compatibility;

/// A process with a connected client.
struct connected_client {
  explicit connected_client(simulation& in, std::vector<std::size_t> servers = {}) : world(in) {
    if (!servers.empty()) process.use_servers(std::move(servers));
    zk = process.connect({.session_timeout = 4s}).value();
    await_connection();
  }

  void await_connection() {
    EXPECT_TRUE(world.run_until([&] { return zk.session().state == session_state::connected; }));
  }
  result<std::int32_t> count_below() {
    return wait_for<std::int32_t>(world, [&](auto done) { zk.async_count_below("/", std::move(done)); });
  }

  simulation& world;
  simulation::process& process = world.add_process();
  client zk;
};

TEST(sim_profiles, simulated_servers_have_the_chosen_profile) {
  for (const auto profile : {apache_3_8, keeper}) {
    for (const std::size_t servers : {1U, 3U}) {
      simulation world({.servers = servers, .compatibility = profile});
      connected_client one(world);
      const auto first = one.zk.session().id;
      world.drop_connections(one.process);
      world.run_for(1s);
      EXPECT_EQ(one.zk.session().state, session_state::connected);
      EXPECT_EQ(one.zk.session().id != first, profile == keeper);
      EXPECT_TRUE(world.has_session(first)) << "Keeper keeps a disconnected session until its timeout";
    }
  }
}

TEST(sim_profiles, simulated_servers_can_differ_in_their_profiles) {
  simulation world({.servers = 3, .mixed_versions = {apache_3_5}});
  EXPECT_EQ(connected_client(world, {0}).count_below().error().code(), errc::unsupported);
  EXPECT_TRUE(connected_client(world, {1}).count_below());
}

TEST(sim_profiles, a_missing_request_is_tried_again_after_the_servers_were_upgraded) {
  simulation world({.servers = 3, .mixed_versions = {apache_3_5}});
  connected_client one(world, {0, 1});
  one.process.refuse(1, true);
  world.drop_connections(one.process);
  world.run_for(1s);
  ASSERT_EQ(one.process.server(), 0U);
  EXPECT_EQ(one.count_below().error().code(), errc::unsupported);
  world.run_for(11min);
  const auto connection = one.zk.session().connection;
  EXPECT_EQ(one.count_below().error().code(), errc::unsupported);
  EXPECT_EQ(one.zk.session().connection, connection) << "a server that was never left cannot have been upgraded";
  one.process.refuse(1, false);
  world.kill_server(0);
  ASSERT_TRUE(world.run_until([&] { return one.process.server() == 1U && world.serves(1); }));
  EXPECT_TRUE(one.count_below());
}

TEST(sim_profiles, new_sessions_back_off_while_the_server_ends_each_at_once) {
  simulation world;
  connected_client one(world);
  const auto end = world.now() + 10s;
  while (world.now() < end) {
    world.expire_sessions(one.process);
    const auto generation = one.zk.session().generation;
    ASSERT_TRUE(world.run_until([&] {
      return one.zk.session().generation > generation && one.zk.session().state == session_state::connected;
    }));
  }
  EXPECT_LE(one.zk.session().generation, 25U);
}

TEST(sim_profiles, unsupported_is_reported_only_after_the_server_has_hung_up) {
  simulation world({.compatibility = apache_3_5});
  connected_client one(world);
  std::optional<session_info> at_the_error;
  one.zk.async_count_below("/", [&](const result<std::int32_t>&) { at_the_error = one.zk.session(); });
  ASSERT_TRUE(world.run_until([&] { return at_the_error.has_value(); }));
  EXPECT_EQ(at_the_error->state, session_state::connected);
  EXPECT_EQ(at_the_error->connection, 2U) << "on the first connection, a close request would have been lost";
}

TEST(sim_profiles, subscriptions_catch_up_soon_after_a_server_has_stopped_throttling) {
  simulation world({.servers = 3});
  connected_client reader(world, {0});
  connected_client writer(world, {1});
  std::vector<std::string> seen;
  const auto note = [&](const node_change& now) {
    seen.push_back(now.problem ? "error" : now.node ? now.node->data : "none");
  };
  const auto watching = reader.zk.watch("/n", note);
  world.run_for(100ms);
  world.throttle_server(0, true);
  writer.zk.async_create("/n", "new", {}, {});
  world.run_for(500ms);
  world.throttle_server(0, false);
  world.run_for(1s);
  EXPECT_EQ(seen, (std::vector<std::string>{"none", "new"}));
}

struct on_every_profile : ::testing::TestWithParam<server_compatibility> {
  simulation world{{.compatibility = GetParam()}};
  connected_client one{world};

  /// Only ZooKeeper 3.5 has to be asked what it supports, which costs one connection.
  void expect_no_needless_reconnect() const {
    EXPECT_EQ(one.zk.session().generation, 1U);
    EXPECT_LE(one.zk.session().connection, GetParam() == apache_3_5 ? 2U : 1U);
  }
};

TEST_P(on_every_profile, a_lock_in_a_new_directory_does_not_cost_another_lock) {
  ASSERT_TRUE(wait_for<created>(world, [&](auto done) { one.zk.async_create("/old", "", {}, std::move(done)); }));
  mutex first(one.zk, {.path = "/old"});
  mutex second(one.zk, {.path = "/new/lock"});
  const auto held = wait_for<held_lock>(world, [&](auto done) { first.async_acquire(std::move(done)); });
  ASSERT_TRUE(held);
  const auto other = wait_for<held_lock>(world, [&](auto done) { second.async_acquire(std::move(done)); });
  ASSERT_TRUE(other);
  EXPECT_TRUE(held->held());
  EXPECT_GT(other->fencing_token(), held->fencing_token());
  expect_no_needless_reconnect();
}

TEST_P(on_every_profile, lists_and_caches_do_not_cost_concurrent_writes_their_outcome) {
  for (const auto* path : {"/g", "/w"}) one.zk.async_create(path, "", {}, {});
  for (const auto* path : {"/g/a", "/g/b", "/g/c"}) one.zk.async_create(path, "", {.mode = create_mode::ephemeral}, {});
  int failed_writes = 0;
  int writers = 4;
  bool stop = false;
  std::function<void()> write = [&] {
    one.zk.async_set("/w", "x", any_version, [&](const result<stat_t>& written) {
      failed_writes += written ? 0 : 1;
      stop ? void(--writers) : write();
    });
  };
  for (int i = 0; i < writers; ++i) write();
  for (int i = 0; i < 10; ++i) {
    membership group(one.zk, {.path = "/g"});
    const auto members = wait_for<std::vector<member>>(world, [&](auto done) { group.async_members(std::move(done)); });
    EXPECT_EQ(members.value().size(), 3U);
    tree_cache cache(one.zk, {.path = "/g"});
    EXPECT_TRUE(wait_for<void>(world, [&](auto done) { cache.async_start(std::move(done)); }));
  }
  stop = true;
  ASSERT_TRUE(world.run_until([&] { return writers == 0; }));
  EXPECT_EQ(failed_writes, 0);
  expect_no_needless_reconnect();
}

TEST_P(on_every_profile, a_request_that_cannot_be_replaced_works_or_fails_with_unsupported) {
  const bool has_queries = GetParam() != apache_3_5 && !to_string(GetParam()).starts_with("keeper");
  const auto code = [](const auto& answer) { return answer ? errc::ok : answer.error().code(); };
  const auto expected = has_queries ? errc::ok : errc::unsupported;
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(code(one.count_below()), expected);
    EXPECT_EQ(code(wait_for<std::vector<identity>>(world, [&](auto done) { one.zk.async_who_am_i(std::move(done)); })),
              expected);
    EXPECT_EQ(code(wait_for<std::vector<std::string>>(
                  world, [&](auto done) { one.zk.async_ephemerals("/", std::move(done)); })),
              expected);
  }
  expect_no_needless_reconnect();
}

INSTANTIATE_TEST_SUITE_P(profiles, on_every_profile, ::testing::ValuesIn(server_compatibilities), profile_name);

}  // namespace
}  // namespace zkr::testing

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string_view>

#include "sim/ensemble_world.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"

// Recipes that lose the reply to a create, and look for its znode on a server that lags.
namespace zkr::testing::lost_creates {
namespace {

using namespace std::chrono_literals;

/// A client of a follower that can reconnect only to the ZooKeeper leader.
struct lost_create : ensemble_world {
  member_client one{world, follower()};

  lost_create() {
    one.process.use_servers({follower(), leader()});
    one.process.refuse(leader(), true);
    one.zk.close();
    one.zk = one.process.connect({.session_timeout = 4s}).value();
    for (const auto* path : {"/lock", "/permits", "/permits/locks", "/permits/leases"}) EXPECT_TRUE(one.create(path));
    world.run_for(10ms);
    one.process.refuse(leader(), false);
    one.process.refuse(follower(), true);
  }
  /// Loses a reply, and lets the client reconnect to a server that lags. That server rejects the first `throttled` requests.
  /// Otherwise a lease renewal or the search for strays could act as the write barrier of the recipe.
  void lose_reply(std::size_t skipped, std::size_t throttled) {
    world.lag_server(leader(), 300ms);
    world.lose_next_reply(one.process, skipped);
    EXPECT_TRUE(wait_until([&] { return one.zk.session().state == session_state::suspended; }));
    if (throttled != 0) world.throttle_requests(one.process, throttled);
  }
  /// Counts creates and deletions, so it also shows a second znode that the client has deleted since.
  [[nodiscard]] std::int32_t changes_in(std::string_view directory) const {
    return world.find(directory).value_or(node{}).stat.cversion;
  }
};

TEST(LostCreateInSimulation, a_contender_finds_its_znode_on_a_lagging_server_and_creates_no_second_one) {
  for (std::size_t throttled = 0; throttled < 4; ++throttled) {
    SCOPED_TRACE(throttled);
    lost_create in;
    mutex lock(in.one.zk, {.path = "/lock"});
    const auto answer = in.one.begin<held_lock>([&](auto done) { lock.async_acquire(std::move(done)); });
    in.lose_reply(0, throttled);
    const auto held = in.one.end(answer);
    ASSERT_TRUE(held);
    EXPECT_EQ(in.changes_in("/lock"), 1);
  }
}

TEST(LostCreateInSimulation, a_semaphore_finds_its_lease_on_a_lagging_server_and_creates_no_second_one) {
  for (std::size_t skipped = 0; skipped < 3; ++skipped) {  // One of these requests creates the lease.
    for (std::size_t throttled = 0; throttled < 4; ++throttled) {
      SCOPED_TRACE(::testing::Message() << skipped << " skipped, " << throttled << " throttled");
      lost_create in;
      semaphore permits(in.one.zk, {.path = "/permits"});
      const auto answer = in.one.begin<permit>([&](auto done) { permits.async_acquire(std::move(done)); });
      ASSERT_TRUE(in.wait_until([&] { return !in.world.nodes_of(in.follower(), "/permits/locks/").empty(); }));
      in.lose_reply(skipped, throttled);
      const auto held = in.one.end(answer);
      ASSERT_TRUE(held);
      EXPECT_EQ(in.changes_in("/permits/leases"), 1);
    }
  }
}

TEST(LostCreateInSimulation, a_counter_finds_its_marker_on_a_lagging_server_and_adds_once) {
  for (std::size_t throttled = 0; throttled < 4; ++throttled) {
    SCOPED_TRACE(throttled);
    lost_create in;
    ASSERT_TRUE(in.one.create("/count"));
    in.world.run_for(10ms);
    counter count(in.one.zk, {.path = "/count", .format = counter_format::text});
    const auto answer = in.one.begin<std::int64_t>([&](auto done) { count.async_add(1, std::move(done)); });
    in.lose_reply(1, throttled);  // The transaction follows one read.
    const auto sum = in.one.end(answer);
    ASSERT_TRUE(sum);
    EXPECT_EQ(*sum, 1);
    EXPECT_EQ(in.world.find("/count").value_or(node{}).data, "1");
  }
}

}  // namespace
}  // namespace zkr::testing::lost_creates

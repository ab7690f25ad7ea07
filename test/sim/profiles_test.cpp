#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "sim/wait_for.hpp"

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

}  // namespace
}  // namespace zkr::testing

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>

#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Services with the whole client over a simulated network, on virtual time. What a registration does by itself is in
// registration_sim_test.cpp; here is what its users see of it.
namespace zkr::testing {
namespace service_discovery_sim_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

constexpr duration session_timeout = 4s;
constexpr duration tick = 500ms;

/// A process that offers an instance.
struct offer {
  simulation::process& process;
  client zk = process.connect({.session_timeout = session_timeout}).value();
  service_discovery services{zk, {.base_path = "/s"}};
  std::string id;
  service_registration kept = {};

  offer(simulation& in, std::string called) : process(in.add_process()), id(std::move(called)) {}

  void start() {
    services.async_register_service({.name = "shop", .id = id, .payload = "0"}, [this](auto outcome) {
      if (outcome) kept = *std::move(outcome);
    });
  }
  [[nodiscard]] bool present() const { return kept.status().presence == presence::present; }
};

/// A process that uses them.
struct user {
  simulation::process& process;
  client zk = process.connect({.session_timeout = session_timeout}).value();
  service_discovery services{zk, {.base_path = "/s"}};
  service_provider provider = {};
  std::vector<std::string> told = {};
  service_view view = services.observe("shop", [this](const service_change& change) {
    for (const auto& one : change.events) told.push_back(std::string(to_string(one.what)) + " " + one.who.node);
    told.emplace_back(to_string(change.now.freshness));
  });

  explicit user(simulation& in) : process(in.add_process()) {
    services.async_provide("shop", {.failure_threshold = 1, .down_time = 10s},
                           [this](result<service_provider> outcome) {
                             if (outcome) provider = *std::move(outcome);
                           },
                           {.timeout = 1h});
  }

  [[nodiscard]] bool fresh() const { return provider.instances().freshness == freshness::fresh; }
  [[nodiscard]] bool sees(const std::string& id, std::int64_t czxid) const {
    for (const auto& one : provider.instances().instances) {
      if (one.node == id && one.czxid == czxid) return true;
    }
    return false;
  }
};

struct ServicesInSimulation : ::testing::Test {
  simulation world{{.tick_time = tick}};
  offer a{world, "a"};
  user b{world};

  void SetUp() override {
    a.start();
    ASSERT_TRUE(world.run_until([&] { return a.present() && b.fresh() && b.sees("a", a.kept.status().czxid); }));
    ASSERT_TRUE(world.run_until([&] {
      return b.told == std::vector<std::string>{"fresh", "joined a", "fresh"} ||
             b.told == std::vector<std::string>{"joined a", "fresh"};
    }));
  }
};

TEST_F(ServicesInSimulation, nothing_flaps_when_the_instance_reconnects) {
  b.told.clear();
  const auto before = a.kept.status().czxid;
  for (int i = 0; i < 5; ++i) {
    world.drop_connections(a.process);
    world.run_for(2s);
  }
  EXPECT_TRUE(a.present());
  EXPECT_EQ(a.kept.status().czxid, before);
  EXPECT_THAT(b.told, ElementsAre());
}

TEST_F(ServicesInSimulation, instances_stay_while_their_user_is_cut_off_and_are_marked_as_old) {
  b.told.clear();
  b.process.cut();
  ASSERT_TRUE(world.run_until([&] { return !b.fresh(); }));
  EXPECT_EQ(b.provider.pick().value().node, "a");
  EXPECT_EQ(b.view.instances().instances.size(), 1U);
  world.run_for(20s);
  EXPECT_EQ(b.provider.pick().value().node, "a") << "its own session is over, which says nothing of the instance";
  b.process.heal();
  ASSERT_TRUE(world.run_until([&] { return b.fresh(); }));
  world.run_for(1s);
  for (const auto& one : b.told) EXPECT_TRUE(one == "fresh" || one == "suspended") << one;
  EXPECT_EQ(b.told.back(), "fresh");
}

TEST_F(ServicesInSimulation, an_instance_that_bounces_under_one_name_is_seen_as_such) {
  b.told.clear();
  b.process.cut();
  ASSERT_TRUE(world.run_until([&] { return !b.fresh(); }));
  const auto before = a.kept.status().czxid;
  world.expire_sessions(a.process);
  ASSERT_TRUE(world.run_until([&] { return a.present() && a.kept.status().czxid > before; }));
  b.process.heal();
  ASSERT_TRUE(world.run_until([&] { return b.sees("a", a.kept.status().czxid); }));
  world.run_for(1s);
  EXPECT_THAT(b.told, ::testing::Contains("bounced a"));
  EXPECT_THAT(b.told, ::testing::Not(::testing::Contains("left a")));
}

TEST_F(ServicesInSimulation, who_is_down_comes_back_after_its_time) {
  b.provider.note_failure(b.provider.pick().value());
  EXPECT_FALSE(b.provider.pick());
  world.run_for(9900ms);
  EXPECT_FALSE(b.provider.pick());
  world.run_for(200ms);
  EXPECT_EQ(b.provider.pick().value().node, "a");
}

TEST_F(ServicesInSimulation, who_dies_is_gone_when_its_session_is) {
  a.process.crash();
  const auto at = world.now();
  ASSERT_TRUE(world.run_until([&] { return !b.provider.pick(); }));
  EXPECT_LE(world.now() - at, session_timeout + tick + 100ms);
}

}  // namespace service_discovery_sim_test
}  // namespace zkr::testing

#include <gtest/gtest.h>

#include "sim/late_write.hpp"

// The simulation can apply a write after the later writes of its session.
namespace zkr::testing::held_write_test {
namespace {

using namespace std::chrono_literals;

struct writer {
  explicit writer(const simulation_options& options) : world(options) {
    zk.async_create("/value", "first", {.acl = creator_all_acl()}, {});
    EXPECT_TRUE(world.run_until([&] { return world.find("/value").has_value(); }));
  }

  errc set(const std::string& data, std::int32_t version = any_version) {
    std::optional<errc> code;
    zk.async_set("/value", data, version,
                 [&](const result<stat_t>& how) { code = how ? errc::ok : how.error().code(); });
    EXPECT_TRUE(world.run_until([&] { return code.has_value(); }));
    return code.value_or(errc::timed_out);
  }
  [[nodiscard]] std::string value() const { return world.find("/value").value_or(node{}).data; }

  simulation world;
  simulation::process& process = world.add_process();
  client zk =
      process.connect({.session_timeout = 4s, .auth = {{"digest", "user:secret"}}, .default_acl = open_acl()}).value();
};

TEST(sim_held_write, replaces_a_later_write_and_takes_the_session_back) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    writer one(patient_ensemble(seed));
    late_write late(one.world, one.process, one.zk);
    EXPECT_EQ(one.set("old"), errc::connection_loss);
    EXPECT_EQ(one.set("new"), errc::ok);
    one.world.run_for(30s);
    EXPECT_EQ(one.value(), "new");
    late.deliver();
    EXPECT_EQ(one.set("next"), errc::connection_loss);
    EXPECT_EQ(one.value(), "old");
  }
}

TEST(sim_held_write, beats_its_retry_from_an_observer_behind_a_follower) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    writer one(patient_ensemble_with_observer(seed));
    const late_write late(one.world, one.process, one.zk, {.skip = 1, .containing = "held", .release_after = 0});
    EXPECT_EQ(one.set("other"), errc::ok);
    EXPECT_EQ(one.set("not held"), errc::ok);
    EXPECT_EQ(one.set("held", 2), errc::connection_loss);
    EXPECT_EQ(one.set("retry", 2), errc::bad_version);
    EXPECT_EQ(one.value(), "held");
  }
}

}  // namespace
}  // namespace zkr::testing::held_write_test

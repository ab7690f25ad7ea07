#include "recipes/config_store/config_follower.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/testing/simulation.hpp"

// What a store does with what its cache reports, in an order that the test decides: everything else is the simulation's.
namespace zkr::recipes::testing {
namespace {

using namespace std::chrono_literals;
using zkr::testing::simulation;

class ConfigFollower : public ::testing::Test {
 protected:
  /// @return the index as it is from then on.
  node publish(const std::string& value, std::size_t history) {
    config_store store(zk, {.path = "/s", .history = history});
    std::optional<node> index;
    store.async_replace({{"k", value}}, {}, [&](const auto& how) {
      ASSERT_TRUE(how);
      zk.async_get("/s", [&](const result<node>& now) { index = now.value(); });
    });
    EXPECT_TRUE(world.run_until([&] { return index.has_value(); }));
    world.run_for(1s);  // what the history does not hold any more is removed
    return index.value_or(node());
  }
  /// As the cache does, on the strand of the handlers.
  void report(const node& index) {
    run_handler(zk, [this, index] {
      follower->arrive(
          {.node = std::make_shared<const node>(index), .state = freshness::fresh, .as_of = index.stat.mzxid});
    });
  }

  simulation world;
  client zk = world.add_process().connect().value();
  std::shared_ptr<config_follower> follower =
      std::make_shared<config_follower>(zk, zk, config_store_options{.path = "/s"});
  std::vector<std::string> problems;
  subscription watching = follower->observe([this](const config_view& now) {
    if (now.problem) problems.push_back(now.problem->message());
  });
};

TEST_F(ConfigFollower, loads_again_where_the_index_has_moved_during_a_load) {
  const auto first = publish("1", 10);
  const auto second = publish("2", 10);
  report(first);
  report(second);  // before the first piece is there; nothing more is reported
  world.run_for(1s);
  EXPECT_EQ(follower->current()->generation, 2U);
  EXPECT_EQ(follower->current()->content->at("k"), "2");
}

TEST_F(ConfigFollower, says_nothing_of_missing_pieces_where_the_index_has_moved_on) {
  const auto first = publish("1", 1);
  const auto second = publish("2", 1);
  report(first);  // its piece is gone
  world.run_for(1s);
  EXPECT_EQ(follower->current()->generation, 0U);
  report(second);
  world.run_for(1s);
  EXPECT_EQ(follower->current()->generation, 2U);
  EXPECT_EQ(problems, std::vector<std::string>());
}

TEST_F(ConfigFollower, loads_a_generation_once_its_parts_are_readable) {
  const auto index = publish("1", 1);
  const auto allow = [this](std::int32_t rights) {
    for (const auto& path : world.nodes("/s/data-"))
      zk.async_set_acl(path, {{rights, "world", "anyone"}}, any_version, {});
  };
  allow(perms::admin);
  report(index);
  world.run_for(35s);
  EXPECT_EQ(problems.size(), 1U);
  allow(perms::read);
  world.run_for(11s);
  EXPECT_EQ(follower->current()->generation, 1U);
  EXPECT_FALSE(follower->current()->problem);
}

TEST_F(ConfigFollower, loads_a_generation_once_its_missing_or_corrupt_piece_is_restored) {
  for (const bool is_missing : {true, false}) {
    problems.clear();
    const std::string value = is_missing ? "1" : "2";
    const auto index = publish(value, 1);
    const std::string piece = world.nodes("/s/data-").at(0);
    zk.async_remove(piece, any_version, {});
    if (!is_missing) zk.async_create(piece, "corrupt", {}, {});
    report(index);
    world.run_for(35s);
    EXPECT_EQ(problems.size(), 1U);
    zk.async_remove(piece, any_version, {});
    zk.async_create(piece, format_config({{"k", value}}), {}, {});
    world.run_for(11s);
    ASSERT_FALSE(follower->current()->problem);
    EXPECT_EQ(follower->current()->content->at("k"), value);
  }
}

TEST_F(ConfigFollower, becomes_fresh_if_it_reads_its_file_during_the_load) {
  const auto index = publish("1", 1);
  const auto file = ::testing::TempDir() + "zkr-follower-" + std::to_string(::getpid());
  for (int start = 0; start < 2; ++start) {
    follower = std::make_shared<config_follower>(zk, zk, config_store_options{.path = "/s", .last_known_good = file});
    report(index);
    follower->begin();
    world.run_for(1s);
    EXPECT_EQ(follower->current()->state, freshness::fresh);
  }
  ::unlink(file.c_str());
}

TEST_F(ConfigFollower, says_so_where_somebody_has_removed_the_pieces) {
  const auto index = publish("1", 1);
  for (const auto& path : world.nodes("/s/data-")) zk.async_remove(path, any_version, [](const auto&) {});
  world.run_for(1s);
  report(index);
  world.run_for(1s);
  ASSERT_EQ(problems.size(), 1U);
  EXPECT_EQ(follower->current()->problem->code(), errc::data_inconsistency);
}

}  // namespace
}  // namespace zkr::recipes::testing

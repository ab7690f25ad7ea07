#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <string>
#include <vector>

#include "kit/lock_break.hpp"
#include "sim/one_client.hpp"
#include "sim/subjects/subjects.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

// What operators and long-lived servers do to locks: zkr break, deleted znodes, and counters that end.
namespace zkr::testing::operator_test {
namespace {

using namespace std::chrono_literals;
using detail::break_result;

constexpr duration timeout = 4s;
constexpr auto last_number = std::numeric_limits<std::int32_t>::max();

struct operated : ::testing::Test, one_client {
  client other = world.add_process().connect({.session_timeout = timeout}).value();

  held_lock lock(const std::string& path) {
    return wait<held_lock>([&](auto done) { mutex(zk, {.path = path}).async_acquire(std::move(done)); }).value();
  }
  std::vector<held_lock> many_locks(std::size_t count) {
    std::vector<held_lock> locks;
    for (std::size_t i = 0; i < count; ++i) {
      mutex(zk, {.path = "/many/" + std::to_string(i)}).async_acquire([&locks](result<held_lock> got) {
        locks.push_back(std::move(got).value());
      });
      if (i % 500 == 499) {
        EXPECT_TRUE(world.run_until([&] { return locks.size() > i; }));
      }
    }
    return locks;
  }
  void start_break(const std::string& znode) {
    detail::async_break(other, {.path = znode, .longest_session = [] { return timeout; }},
                        [this](const result<break_result>& ended) { outcome = ended.value(); });
  }

  std::optional<break_result> outcome;
};

TEST_F(operated, a_holder_loses_at_its_next_renewal_and_its_znode_stays_for_the_time_promised) {
  const auto held = lock("/m");
  time_point promised;
  start_break(held.path());
  ASSERT_TRUE(world.run_until([&] { return !held.held() || (promised = held.valid_until(), false); }, timeout / 3));
  ASSERT_TRUE(world.run_until([&] { return !world.find(held.path()); }, timeout));
  EXPECT_GE(world.now(), promised);
  EXPECT_TRUE(held.lost().stop_requested());
  ASSERT_TRUE(world.run_until([&] { return outcome.has_value(); }, 1s));
  EXPECT_EQ(outcome, break_result::gone);
}

TEST_F(operated, a_holder_that_releases_after_a_break_frees_the_lock_at_once) {
  auto held = lock("/m");
  start_break(held.path());
  ASSERT_TRUE(world.run_until([&] { return !held.held(); }));
  EXPECT_EQ(held.release().error().code(), errc::ownership_lost);
  EXPECT_TRUE(world.run_until([&] { return world.nodes("/m/").empty(); }, 20ms));
}

TEST_F(operated, other_data_in_the_znode_costs_nobody_the_lock) {
  const auto written = lock("/a");
  const auto bystander = lock("/b");
  for (int i = 0; i < 100; ++i) {
    other.async_set(written.path(), "__REVOKE__", any_version, {});
    world.run_for(timeout / 20);
  }
  EXPECT_TRUE(written.held() && bystander.held());
  EXPECT_FALSE(written.at_risk().stop_requested());
}

TEST_F(operated, a_break_follows_a_writer_that_becomes_a_reader) {
  shared_mutex both(zk, {.path = "/s"});
  auto held = wait<held_lock>([&](auto done) { both.async_acquire(std::move(done)); }).value();
  start_break(held.path());
  world.run_for(50ms);
  ASSERT_TRUE(wait<void>([&](auto done) { both.async_downgrade(held, std::move(done)); }));
  ASSERT_TRUE(world.run_until([&] { return outcome.has_value(); }));
  EXPECT_FALSE(held.held());
  EXPECT_TRUE(world.nodes("/s/").empty());
}

TEST_F(operated, a_mutex_and_a_shared_mutex_on_one_path_exclude_each_other) {
  shared_mutex both(zk, {.path = "/s"});
  auto writer = wait<held_lock>([&](auto done) { both.async_acquire(std::move(done)); }).value();
  held_lock plain;
  mutex(other, {.path = "/s"}).async_acquire([&plain](result<held_lock> got) { plain = std::move(got).value(); });
  world.run_for(1s);
  ASSERT_TRUE(wait<void>([&](auto done) { both.async_downgrade(writer, std::move(done)); }));
  world.run_for(1s);
  EXPECT_FALSE(plain.held());
  ASSERT_TRUE(writer.release());
  ASSERT_TRUE(world.run_until([&] { return plain.held(); }));
  EXPECT_FALSE(wait<held_lock>([&](auto done) { both.async_acquire(std::move(done), {.timeout = 1s}); }).has_value());
  EXPECT_FALSE(
      wait<held_lock>([&](auto done) { both.async_acquire_shared(std::move(done), {.timeout = 1s}); }).has_value());
}

TEST_F(operated, thousands_of_locks_notice_their_deleted_znodes_within_one_renewal) {
  const auto locks = many_locks(6000);
  const auto held = [&] {
    return std::count_if(locks.begin(), locks.end(), [](const auto& one) { return one.held(); });
  };
  for (std::size_t i = 0; i < locks.size(); i += 120) other.async_remove(locks[i].path(), any_version, {});
  world.run_for(timeout / 2);
  EXPECT_EQ(held(), 5950);
  for (std::size_t i = 1; i < locks.size(); i += 2) other.async_remove(locks[i].path(), any_version, {});
  world.run_for(timeout / 2);
  EXPECT_EQ(held(), 2950);
  world.run_for(timeout * 2);
  EXPECT_EQ(held(), 2950);
}

TEST_F(operated, a_semaphore_whose_lease_counter_is_exhausted_fails_and_leaves_nothing) {
  const auto acquire = [&] {
    return wait<permit>([&](auto done) { semaphore(zk, {.path = "/s", .permits = 2}).async_acquire(std::move(done)); });
  };
  const auto first = acquire().value();
  for (const auto number : {last_number, -last_number - 1, -last_number}) {
    ASSERT_TRUE(world.set_next_sequence("/s/leases", number));
    const auto refused = acquire();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code(), errc::data_inconsistency);
    EXPECT_EQ(refused.error().path(), "/s/leases");
    EXPECT_TRUE(
        world.run_until([&] { return world.nodes("/s/leases/").size() + world.nodes("/s/locks/").size() == 1; }));
  }
  EXPECT_TRUE(first.held());
}

TEST_F(operated, a_foreign_contender_with_a_negative_number_queues_behind_us) {
  ASSERT_TRUE(create("/m"));
  ASSERT_TRUE(create("/m/lock--2147483648"));
  ASSERT_TRUE(world.set_next_sequence("/m", last_number - 1));
  EXPECT_TRUE(lock("/m").held());
}

TEST_F(operated, a_notification_after_the_end_of_the_counter_names_the_cause) {
  change_notifications changes(zk, {.path = "/c"});
  const auto publish = [&] {
    return wait<std::int64_t>([&](auto done) { changes.async_publish("x", {}, std::move(done)); });
  };
  ASSERT_TRUE(publish());
  ASSERT_TRUE(world.set_next_sequence("/c", last_number));
  ASSERT_TRUE(publish());
  const auto refused = publish();
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message().find("counter is exhausted"), std::string::npos);
}

TEST(operated_servers, session_ids_are_negative_from_myid_128_on) {
  for (const std::size_t servers : {1U, 3U}) {
    simulation world({.servers = servers, .first_server_id = 128});
    const auto zk = world.add_process().connect().value();
    ASSERT_TRUE(world.run_until([&] { return zk.session().state == session_state::connected; }));
    EXPECT_LT(zk.session().id, 0);
  }
}

TEST(operated_servers, counters_end_as_those_of_apache_do) {
  simulation world({.first_sequence = last_number - 1});
  auto zk = world.add_process().connect().value();
  std::vector<std::string> made;
  for (const auto* stem : {"/a", "/b"}) {
    for (int i = 0; i < 3; ++i) {
      zk.async_create(stem, "", {.mode = create_mode::ephemeral_sequential},
                      [&made](const result<created>& one) { made.push_back(one.value().path); });
    }
    world.run_for(1s);
  }
  EXPECT_EQ(made, (std::vector<std::string>{"/a2147483646", "/a2147483647", "/a-2147483648", "/b2147483647",
                                            "/b-2147483648", "/b-2147483647"}));
}

TEST(slow_network, a_holder_keeps_its_lock_if_the_session_timeout_is_25_times_as_long_as_a_write) {
  for (const std::size_t servers : {1U, 3U}) {
    for (const int writes_per_timeout : {25, 9}) {
      for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        SCOPED_TRACE(::testing::Message() << servers << " servers, T/" << writes_per_timeout << ", seed " << seed);
        simulation_options options;
        options.seed = seed;
        options.servers = servers;
        const int messages_per_write = servers == 1 ? 2 : 6;
        options.least_latency = options.most_latency = timeout / writes_per_timeout / messages_per_write;
        simulation world(options);
        const auto zk = world.add_process().connect({.session_timeout = timeout}).value();
        const auto lock = wait_for<held_lock>(world, [&](auto done) {
                            mutex(zk, {.path = "/m"}).async_acquire(std::move(done));
                          }).value();
        world.run_for(20 * timeout);
        if (writes_per_timeout == 25) {
          EXPECT_TRUE(lock.held());
        } else {
          EXPECT_EQ(lock.held(), !lock.lost().stop_requested()) << "a lost lock is reported";
        }
      }
    }
  }
}

TEST(operated_exploration, a_slow_network_gets_no_session_timeout_that_is_too_short_for_a_downgrade) {
  const auto run = play(mutex_long_queue_subject(), draw_schedule(108993, {.operated = true}));
  EXPECT_FALSE(run.violated) << timeline(run);
}

TEST(operated_exploration, every_lock_and_election_keeps_its_guarantees) {
  for (const auto& recipe : grant_subjects()) {
    std::size_t breaks = 0;
    std::size_t exhausted = 0;
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      const auto run = play(recipe, draw_schedule(seed, {.operated = true}));
      ASSERT_FALSE(run.violated) << recipe.name << '\n' << timeline(run);
      breaks += run.breaks;
      exhausted += run.exhausted;
    }
    EXPECT_GT(breaks, 0U) << recipe.name;
    EXPECT_EQ(exhausted > 0, recipe.name != "claim_election") << recipe.name;
  }
}

}  // namespace
}  // namespace zkr::testing::operator_test

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <random>

#include "recipes/support/distant_world.hpp"
#include "sim/profile_name.hpp"
#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

// What a change costs a view of many znodes, and that the shortcuts of such a view miss nothing.
namespace zkr::testing::large_views_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

/// Counts the requests of machines.
struct meter final : observer {
  void on_machine_step(const recipes::machine_step& step) override {
    if (step.answered.empty()) return;
    ++requests[std::string(step.answered)];
    ++total;
  }
  void on_background_error(const error& problem) override { problems.push_back(problem.path()); }

  std::map<std::string, int> requests;
  int total = 0;
  std::vector<std::string> problems;
};

/// A metered client, and another one that writes.
struct scene {
  explicit scene(simulation_options options = {}) : world(std::move(options)) {}

  void settle() { world.run_for(300ms); }
  void commit(transaction writes) {
    ASSERT_TRUE(wait_for<std::vector<transaction_result>>(
        world, [&](auto done) { writer.async_commit(std::move(writes), std::move(done)); }));
    settle();
  }
  void reset_meter() {
    used->requests.clear();
    used->total = 0;
  }
  [[nodiscard]] int listings() const { return used->requests["list"]; }

  simulation world;
  std::shared_ptr<meter> used = std::make_shared<meter>();
  simulation::process& process = world.add_process();
  client zk = process.connect({.observer = used}).value();
  client writer = world.add_process().connect().value();
};

// ---- observers of an election ---------------------------------------------------------------------------------------

/// The candidates are persistent znodes, so that a test can change many at once.
struct election_scene : scene {
  explicit election_scene(int candidates, simulation_options options = {}) : scene(std::move(options)) {
    commit(join(transaction().create("/e"), candidates));
    observing = leader_election(zk, {.path = "/e"}).observe([this](const leader_change& now) {
      last = now;
      story += "(" + (now.leader ? now.leader->id : "") + (now.state == freshness::fresh ? ")" : " suspended)");
    });
    world.run_for(2s);
  }
  transaction join(transaction writes, int count,
                   const std::string& stem = "/e/_c_00000000-0000-4000-8000-000000000000-latch-") {
    for (int i = 0; i < count; ++i)
      writes.create(stem, std::to_string(joined++), {.mode = create_mode::persistent_sequential});
    return writes;
  }
  [[nodiscard]] std::vector<std::string> queue() const {
    auto all = world.nodes("/e/");
    std::ranges::sort(all, {}, [](const std::string& path) { return path.substr(path.size() - 10); });
    return all;
  }
  [[nodiscard]] transaction leave(std::size_t count) const {
    transaction writes;
    const auto all = queue();
    for (std::size_t i = 0; i < std::min(count, all.size()); ++i) writes.remove(all[i]);
    return writes;
  }

  int joined = 0;
  leader_change last;
  std::string story;
  leader_view observing;
};

/// An election of 200 behind a slow link, whose delays show how many bytes the observer receives. A listing has 12 kB.
struct slow_election : election_scene {
  static constexpr duration per_byte = 50us;

  slow_election()
      : election_scene(200, {.least_latency = 100us, .most_latency = 100us, .bytes_per_second = 1s / per_byte}) {}

  /// Counts from the moment when the server applies the writes, until the observer names the leader and has all its replies.
  std::int64_t bytes_for(transaction writes, const std::string& leader) {
    const auto before = world.find("/e")->stat.pzxid;
    writer.async_commit(std::move(writes), {});
    EXPECT_TRUE(world.run_until([&] { return world.find("/e")->stat.pzxid != before; }));
    const auto began = world.now();
    EXPECT_TRUE(world.run_until([&] { return last.leader && last.leader->id == leader; }));
    for (int i = 0; i < 2; ++i)
      wait_for<stat_t>(world, [&](auto done) { zk.async_exists("/e", std::move(done)); }).value();
    return (world.now() - began) / per_byte;
  }
};

TEST(long_elections, cost_an_observer_no_listing_for_a_join_or_a_handoff) {
  slow_election at;
  for (int i = 0; i < 5; ++i) EXPECT_LE(at.bytes_for(at.join({}, 1), "0"), 1000);
  for (int i = 1; i <= 5; ++i) EXPECT_LE(at.bytes_for(at.leave(1), std::to_string(i)), 2000);
  EXPECT_EQ(at.story, "(0)(1)(2)(3)(4)(5)");
}

TEST(long_elections, are_listed_once_after_many_candidates_have_left) {
  slow_election at;
  EXPECT_LE(at.bytes_for(at.leave(100), "100"), 6000 + 2000);
  EXPECT_EQ(at.story, "(0)(100)");
}

TEST(long_elections, have_observers_that_report_an_outage) {
  election_scene at(200);
  at.world.drop_connections(at.process);
  at.world.run_for(3s);
  EXPECT_EQ(at.story, "(0)(0 suspended)(0)");
}

TEST(long_elections, are_listed_after_a_write_barrier_in_a_new_session) {
  const auto writes_with = [](int candidates) {
    election_scene at(candidates);
    const auto before = at.world.last_zxid();
    at.world.expire_sessions(at.process);
    at.world.run_for(5s);
    EXPECT_EQ(at.story, "(0)(0 suspended)(0)");
    return at.world.last_zxid() - before;
  };
  EXPECT_EQ(writes_with(200), writes_with(2) + 1)
      << "a short queue is never unwatched, so its watch can tell if a server lags";
}

TEST(long_elections, go_back_with_restored_servers_even_if_the_observer_is_too_slow_to_see_the_outage) {
  for (const bool is_slow : {false, true}) {
    election_scene at(200);
    const auto snapshot = at.world.take_snapshot();
    at.commit(at.leave(1));
    at.world.block_handlers(at.process, is_slow);
    at.world.restore_snapshot(snapshot);
    at.world.run_for(90s);
    at.world.block_handlers(at.process, false);
    at.settle();
    EXPECT_THAT(at.story, ::testing::EndsWith("(0)")) << is_slow;
  }
}

TEST(long_elections, are_listed_again_if_a_recreated_directory_has_the_same_names) {
  election_scene at(20);
  at.commit(at.leave(1));
  at.commit(at.join(at.leave(20).remove("/e").create("/e"), 20));
  EXPECT_EQ(at.story, "(0)(1)(20)");
}

TEST(long_elections, have_observers_that_end_up_with_the_first_candidate_after_any_changes_and_faults) {
  for (std::uint64_t seed = 0; seed < 5 * load_seeds(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    election_scene at(14, {.seed = seed, .servers = 3, .most_latency = 10ms});
    std::mt19937_64 random(seed);
    for (int step = 0; step < 60; ++step) {
      switch (random() % 12) {
        case 0: at.world.drop_connections(at.process); break;
        case 1: at.world.lose_next_reply(at.process, random() % 3); break;
        case 2: at.world.throttle_requests(at.process); break;
        case 3: at.writer.async_commit(at.leave(1 + random() % 4), {}); break;
        case 4:
        case 5:
        case 6: at.writer.async_commit(at.leave(1), {}); break;
        default: at.writer.async_commit(at.join({}, 2), {});
      }
      if (random() % 50 == 0) at.world.expire_sessions(at.process);
      at.world.run_for(1ms * (random() % 60));
      if (step % 10 != 9) continue;
      at.world.run_for(1s);
      const auto all = at.queue();
      const auto first = all.empty() ? "" : all.front();
      ASSERT_TRUE(at.world.run_until([&] {
        return at.last.state == freshness::fresh && (at.last.leader ? at.last.leader->path : "") == first;
      })) << at.story;
    }
  }
}

// ---- change notifications -------------------------------------------------------------------------------------------

struct notification_scene : scene {
  explicit notification_scene(int retained, simulation_options options = {}, duration retention = 15min)
      : scene(std::move(options)) {
    commit(transaction().create("/n"));
    publish(retained);
    reading =
        change_notifications(zk, {.path = "/n", .retention = retention}).observe([this](const change_report& now) {
          for (const auto& one : now.changes) heard.push_back(one.data);
          missed += now.may_have_missed ? 1 : 0;
          problems += now.problem ? 1 : 0;
        });
    world.run_for(3s);
    EXPECT_EQ(heard.size(), static_cast<std::size_t>(retained));
    heard.clear();
    missed = 0;
    reset_meter();
  }
  void publish(int count, const std::string& data = "old", const acl_list& acl = {}) {
    transaction writes;
    for (int i = 0; i < count; ++i)
      writes.create("/n/change_", data, {.mode = create_mode::persistent_sequential, .acl = acl});
    commit(std::move(writes));
  }
  [[nodiscard]] std::size_t retained() const { return world.nodes("/n/").size(); }

  std::vector<std::string> heard;
  int missed = 0;
  int problems = 0;
  subscription reading;
};

TEST(many_notifications, cost_a_reader_two_small_requests_each) {
  notification_scene at(1000);
  for (const char* data : {"a", "b", "c", "d"}) at.publish(1, data);
  EXPECT_THAT(at.heard, ElementsAre("a", "b", "c", "d"));
  EXPECT_EQ(at.missed, 0);
  EXPECT_EQ(at.listings(), 0);
  EXPECT_LE(at.used->total, 2 * 4 + 1);
  at.reset_meter();
  at.world.run_for(60s);
  EXPECT_EQ(at.used->total, 6) << "an idle reader only checks the directory";
}

TEST(many_notifications, expire_at_once_and_in_few_transactions) {
  notification_scene at(1200, {}, 1min);
  at.world.run_for(1min);
  at.publish(1, "new");
  EXPECT_EQ(at.retained(), 1U);
  EXPECT_EQ(at.used->requests["commit"], 3);
  EXPECT_EQ(at.used->requests["remove"], 0);
  EXPECT_EQ(at.listings(), 0);
}

TEST(many_notifications, are_deleted_by_a_reader_that_ends_soon) {
  scene at;
  transaction old;
  old.create("/n");
  for (int i = 0; i < 50; ++i) old.create("/n/change_", "", {.mode = create_mode::persistent_sequential});
  at.commit(std::move(old));
  at.world.run_for(16min);
  at.commit(transaction().create("/n/change_", "", {.mode = create_mode::persistent_sequential}));
  const auto reading = change_notifications(at.zk, {.path = "/n"}).observe([](const change_report&) {});
  at.world.run_for(50ms);
  EXPECT_EQ(at.world.nodes("/n/").size(), 1U);
}

TEST(many_notifications, that_expire_one_by_one_cost_ten_readers_at_most_two_writes_each) {
  notification_scene at(1, {}, 60s);
  std::deque<client> clients;
  std::deque<subscription> readers;
  for (int i = 1; i < 10; ++i) {
    clients.push_back(at.world.add_process().connect({.observer = at.used}).value());
    readers.push_back(
        change_notifications(clients.back(), {.path = "/n", .retention = 60s}).observe([](const change_report&) {}));
  }
  for (int i = 0; i < 210; ++i) at.publish(1);
  at.reset_meter();
  for (int i = 0; i < 100; ++i) at.publish(1);
  EXPECT_LE(at.used->requests["commit"] + at.used->requests["remove"], 2 * 100);
  EXPECT_LE(at.retained(), 200U + 200 / 16 + 1);
  EXPECT_EQ(at.listings(), 0);
  EXPECT_EQ(at.missed, 0);
}

TEST(many_notifications, expire_although_one_of_them_cannot_be_deleted) {
  notification_scene at(100, {}, 1min);
  at.commit(transaction().create("/n/change_0000000007/child"));
  at.world.run_for(1min);
  at.publish(1);
  EXPECT_THAT(at.world.nodes("/n/"),
              ElementsAre("/n/change_0000000007", "/n/change_0000000007/child", "/n/change_0000000100"));
  EXPECT_EQ(at.used->problems.size(), 1U);
}

struct large_directories : ::testing::TestWithParam<server_compatibility> {
  notification_scene at{100, {.compatibility = GetParam()}};
};

TEST_P(large_directories, report_each_notification_once_through_reconnects_and_sessions) {
  at.publish(1, "a");
  at.publish(1, "b");
  at.world.drop_connections(at.process);
  at.publish(1, "c");
  at.world.run_for(3s);
  at.publish(1, "d");
  at.world.expire_sessions(at.process);
  at.world.run_for(3s);
  at.publish(1, "e");
  at.publish(1, "f");
  EXPECT_THAT(at.heard, ElementsAre("a", "b", "c", "d", "e", "f"));
  EXPECT_EQ(at.missed, 0);
  if (GetParam() == server_compatibility::keeper_25) return;  // It cannot remove watches.
  at.reading = {};
  at.world.run_for(5s);
  EXPECT_THAT(at.world.watches(), IsEmpty());
}

TEST_P(large_directories, go_on_after_another_kind_of_child) {
  at.publish(1, "a");
  at.commit(transaction().create("/n/readme"));
  at.publish(1, "b");
  at.publish(1, "c");
  EXPECT_THAT(at.heard, ElementsAre("a", "b", "c"));
  EXPECT_THAT(at.used->problems, ElementsAre("/n/readme"));
}

TEST_P(large_directories, go_on_after_they_are_recreated) {
  at.publish(1, "a");
  transaction all;
  for (const auto& path : at.world.nodes("/n/")) all.remove(path);
  at.commit(all.remove("/n"));
  at.commit(transaction().create("/n"));
  at.publish(1, "b");
  at.publish(1, "c");
  EXPECT_THAT(at.heard, ElementsAre("a", "b", "c"));
  EXPECT_GT(at.missed, 0);
}

TEST_P(large_directories, report_a_notification_that_is_deleted_before_it_is_read) {
  at.publish(1, "a");
  at.commit(transaction()
                .create("/n/change_", "", {.mode = create_mode::persistent_sequential})
                .remove("/n/change_0000000101"));
  EXPECT_EQ(at.missed, 1);
}

TEST_P(large_directories, report_an_unreadable_notification_although_no_event_names_it) {
  at.publish(1, "a");
  at.publish(1, "secret", {{perms::all & ~perms::read, "world", "anyone"}});
  at.world.run_for(10s);
  EXPECT_EQ(at.problems, 1);
  EXPECT_EQ(at.missed, 1);
}

INSTANTIATE_TEST_SUITE_P(all, large_directories, ::testing::ValuesIn(server_compatibilities), profile_name);

// ---- members and brokers --------------------------------------------------------------------------------------------

TEST(broker_views, parse_only_the_record_that_has_changed) {
  scene at;
  const auto record = [](int port) { return to_json(broker_info{.endpoints = {{.host = "h", .port = port}}}); };
  at.commit(transaction()
                .create("/brokers")
                .create("/brokers/ids")
                .create("/brokers/ids/1", "invalid")
                .create("/brokers/ids/2", record(1)));
  const auto view = broker_registry(at.zk).observe({});
  at.settle();
  for (int port = 2; port < 5; ++port) {
    at.commit(transaction().set("/brokers/ids/2", record(port)));
    EXPECT_EQ(view.brokers().brokers.at(0).info.endpoints.at(0).port, port);
  }
  EXPECT_THAT(at.used->problems, ElementsAre("/brokers/ids/1")) << "each attempt to parse it is reported";
}

TEST(groups, leave_out_a_persistent_child_and_report_it) {
  scene at;
  at.commit(transaction().create("/g").create("/g/settings").create("/g/a", "", {.mode = create_mode::ephemeral}));
  membership group(at.zk, {.path = "/g"});
  const auto once = wait_for<std::vector<member>>(at.world, [&](auto done) { group.async_members(std::move(done)); });
  EXPECT_THAT(once.value(), ElementsAre(::testing::Field(&member::id, "a")));
  const auto view = group.observe({});
  at.settle();
  at.commit(transaction().set("/g/a", "changed"));
  EXPECT_THAT(view.members().members, ElementsAre(::testing::Field(&member::id, "a")));
  EXPECT_THAT(at.used->problems, ElementsAre("/g/settings", "/g/settings")) << "by the call, and once by the view";
}

TEST(groups, of_a_thousand_are_read_in_few_round_trips_even_by_a_client_with_a_low_limit) {
  for (const auto servers : {server_compatibility::apache_3_9, server_compatibility::apache_3_5}) {
    scene at({.least_latency = 5ms, .most_latency = 5ms, .compatibility = servers});
    at.zk = at.process.connect({.max_in_flight = 100}).value();
    transaction all;
    all.create("/g");
    for (int i = 0; i < 1000; ++i) all.create("/g/" + std::to_string(i), "x", {.mode = create_mode::ephemeral});
    at.commit(std::move(all));
    const auto read = [&] {
      return wait_for<std::vector<member>>(
                 at.world, [&](auto done) { membership(at.zk, {.path = "/g"}).async_members(std::move(done)); })
          .value();
    };
    EXPECT_EQ(std::ranges::count(read(), "x", &member::data), 1000);
    const auto began = at.world.now();
    EXPECT_EQ(read().size(), 1000U);
    EXPECT_LE((at.world.now() - began) / 10ms, 6);
  }
}

// ---- a tree that outgrows its cache ---------------------------------------------------------------------------------

TEST(tree_caches, recover_when_the_tree_fits_again) {
  for (const auto depth : {tree_cache_options().max_depth, std::size_t{5}}) {
    for (const bool starts_large : {false, true}) {
      SCOPED_TRACE(std::to_string(depth) + (starts_large ? ", starts large" : ""));
      scene at;
      transaction fits;
      fits.create("/t").create("/t/a").create("/t/b");
      for (int i = 0; i < 150; ++i) fits.create("/t/a/" + std::to_string(i));
      at.commit(std::move(fits));
      transaction grow;
      transaction shrink;
      for (int i = 0; i < 100; ++i) {
        grow.create("/t/b/" + std::to_string(i));
        shrink.remove("/t/a/" + std::to_string(i));
      }
      tree_cache cache(at.zk, {.path = "/t", .max_depth = depth, .max_nodes = 200});
      if (starts_large) at.commit(grow);
      const auto started = wait_for<void>(at.world, [&](auto done) { cache.async_start(std::move(done)); });
      EXPECT_EQ(started ? errc::ok : started.error().code(), starts_large ? errc::too_large : errc::ok);
      if (!starts_large) at.commit(grow);
      const auto refresh = [&] {
        return wait_for<void>(at.world, [&](auto done) { cache.async_refresh(std::move(done)); });
      };
      const auto stopped = cache.snapshot();
      at.world.run_for(160s);  // It tries again after 10, 30, 70, 150 and 230 s.
      EXPECT_EQ(refresh().error().code(), errc::too_large);
      const auto waiting = cache.snapshot();
      EXPECT_EQ(waiting->state, freshness::suspended);
      EXPECT_EQ(waiting->root, stopped->root) << "the attempts show no partial tree";

      at.commit(shrink);
      at.world.run_for(60s);
      EXPECT_FALSE(refresh()) << "it backs off";
      at.world.run_for(15s);
      EXPECT_TRUE(refresh());
      at.commit(transaction().set("/t/a/149", "changed").set("/t/b/0", "changed"));
      const auto now = cache.snapshot();
      ASSERT_EQ(now->state, freshness::fresh);
      EXPECT_FALSE(now->problem);
      EXPECT_GE(now->as_of, stopped->as_of);
      EXPECT_EQ(now->find("/t/a")->children.size(), 50U);
      EXPECT_EQ(now->find("/t/b")->children.size(), 100U);
      EXPECT_EQ(now->find("/t/a/149")->node->data + now->find("/t/b/0")->node->data, "changedchanged");
    }
  }
}

}  // namespace zkr::testing::large_views_test

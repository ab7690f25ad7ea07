#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <random>

#include "recipes/common/cache/member_watch.hpp"
#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Persistent nodes and groups with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace registration_sim_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

constexpr duration session_timeout = 4s;

/// A process that keeps a node, and looks at the group.
struct keeper {
  simulation& world;
  simulation::process& process = world.add_process();
  client zk = process.connect({.session_timeout = session_timeout}).value();
  registration kept = {};
  int answers = 0;
  std::optional<errc> problem = std::nullopt;
  member_view view = {};
  std::vector<std::string> told = {};  ///< "joined a", ..., "fresh", "suspended"

  explicit keeper(simulation& in) : world(in) {}

  void start(persistent_node_options options, call_options wait = {}) {
    answers = 0;
    problem.reset();
    persistent_node(zk, std::move(options))
        .async_start(
            [this](result<registration> outcome) {
              ++answers;
              if (outcome) {
                kept = *std::move(outcome);
              } else {
                problem = outcome.error().code();
              }
            },
            std::move(wait));
  }
  void observe(const std::string& group) {
    view = membership(zk, {.path = group}).observe([this](const member_change& change) {
      for (const auto& one : change.events) {
        told.push_back(std::string(to_string(one.what)) + " " + one.who.id + (one.who.data.empty() ? "" : " ") +
                       one.who.data);
      }
      told.emplace_back(change.now.freshness == freshness::fresh ? "fresh" : "suspended");
    });
  }
  [[nodiscard]] bool present() const { return kept.status().presence == presence::present; }
  [[nodiscard]] bool connected() const { return zk.session().state == session_state::connected; }
};

struct RegistrationsInSimulation : ::testing::Test {
  simulation world{{.tick_time = 500ms}};
  std::vector<std::unique_ptr<keeper>> all;

  keeper& add() {
    all.push_back(std::make_unique<keeper>(world));
    auto& one = *all.back();
    EXPECT_TRUE(world.run_until([&] { return one.connected(); }));
    return one;
  }
  [[nodiscard]] bool until(const std::function<bool()>& condition, duration limit = 1min) {
    return world.run_until(condition, limit);
  }
};

TEST_F(RegistrationsInSimulation, is_made_again_in_a_new_session_and_after_a_deletion) {
  auto& a = add();
  auto& b = add();
  a.start({.path = "/g/a", .data = "1"});
  ASSERT_TRUE(until([&] { return a.present(); }, 1s));
  const auto first = a.kept.status().czxid;
  world.expire_sessions(a.process);
  ASSERT_TRUE(until([&] { return a.present() && a.kept.status().czxid > first; }, 5s));
  const auto second = a.kept.status().czxid;
  b.zk.async_remove("/g/a", any_version, [](const result<void>&) {});
  ASSERT_TRUE(until([&] { return a.present() && a.kept.status().czxid > second; }, 5s));
  EXPECT_EQ(world.nodes("/g/"), std::vector<std::string>{"/g/a"});
  a.kept = {};
  ASSERT_TRUE(until([&] { return world.nodes("/g/").empty(); }, 1s));
}

TEST_F(RegistrationsInSimulation, a_lost_reply_makes_no_difference) {
  for (int skipped = 0; skipped < 6; ++skipped) {
    SCOPED_TRACE(skipped);
    auto& a = add();
    a.start({.path = "/g/a"});
    world.run_for(skipped * 400us);
    world.lose_next_reply(a.process);
    ASSERT_TRUE(until([&] { return a.present(); }));
    EXPECT_EQ(world.nodes("/g/").size(), 1U);
    std::optional<bool> gone;
    world.lose_next_reply(a.process);
    a.kept.async_remove([&](result<void> verdict) { gone = verdict.has_value(); });
    ASSERT_TRUE(until([&] { return gone.has_value(); }));
    EXPECT_TRUE(*gone);
    EXPECT_TRUE(world.nodes("/g/").empty());
    a.zk.close();
  }
}

TEST_F(RegistrationsInSimulation, cancelling_leaves_nothing_at_any_moment) {
  auto& a = add();
  for (int moment = 0; moment < 40; ++moment) {
    for (const bool lossy : {false, true}) {
      SCOPED_TRACE(::testing::Message() << moment << (lossy ? " lossy" : ""));
      std::stop_source stop;
      a.start({.path = "/g/a"}, {.stop = stop.get_token()});
      world.run_for(moment * 150us);
      if (lossy) world.lose_next_reply(a.process);
      stop.request_stop();
      ASSERT_TRUE(until([&] { return a.answers == 1; }, 100ms)) << "the caller does not wait for the clean-up";
      EXPECT_EQ(a.problem.value_or(errc::cancelled), errc::cancelled);
      a.kept = {};
      ASSERT_TRUE(until([&] { return world.nodes("/g/").empty() && a.connected(); }));
      world.run_for(1s);  // Reconnects back off, because the connection is lost in every other round.
      EXPECT_TRUE(world.nodes("/g/").empty());
    }
  }
}

TEST_F(RegistrationsInSimulation, a_node_of_another_session_is_waited_for_never_adopted) {
  auto& a = add();
  auto& b = add();
  a.start({.path = "/g/n", .data = "a"});
  ASSERT_TRUE(until([&] { return a.present(); }));
  b.start({.path = "/g/n", .data = "b"});
  world.run_for(10s);
  EXPECT_EQ(b.answers, 0);
  const auto crashed = world.now();
  a.process.crash();
  ASSERT_TRUE(until([&] { return b.present(); }));
  EXPECT_LE(world.now() - crashed, session_timeout + 1s);
}

TEST_F(RegistrationsInSimulation, gives_way_where_it_shall_and_names_the_holders_session) {
  auto& a = add();
  auto& b = add();
  a.start({.path = "/g/n"});
  ASSERT_TRUE(until([&] { return a.present(); }));
  b.start({.path = "/g/n", .rival = rival_node::fail});
  ASSERT_TRUE(until([&] { return b.answers == 1; }, 1s));
  EXPECT_EQ(b.problem, errc::node_exists);

  // After the first success too.
  a.kept = {};
  b.start({.path = "/g/n", .rival = rival_node::fail});
  ASSERT_TRUE(until([&] { return b.present(); }));
  b.process.cut();
  a.start({.path = "/g/n"});
  ASSERT_TRUE(until([&] { return a.present(); }));
  b.process.heal();
  ASSERT_TRUE(until([&] { return b.kept.status().presence == presence::ended; }));
  const auto why = b.kept.status().problem;
  ASSERT_TRUE(why);
  EXPECT_EQ(why->code(), errc::node_exists);
  EXPECT_THAT(why->message(), ::testing::HasSubstr("held by session 0x"));
}

TEST_F(RegistrationsInSimulation, says_what_it_knows) {
  auto& a = add();
  std::vector<std::string> seen;
  a.start({.path = "/g/n"});
  ASSERT_TRUE(until([&] { return a.present(); }));
  auto watching = a.kept.observe([&](const registration_status& now) {
    seen.emplace_back(to_string(now.presence));
    EXPECT_EQ(now.czxid != 0, now.presence == presence::present || now.presence == presence::suspended);
  });
  world.run_for(100ms);
  world.drop_connections(a.process);
  world.run_for(2s);
  world.expire_sessions(a.process);
  world.run_for(5s);
  a.zk.close();
  world.run_for(1s);
  EXPECT_THAT(seen, ElementsAre("present", "suspended", "present", "suspended", "absent", "present", "ended"));
}

TEST_F(RegistrationsInSimulation, new_data_are_stored_over_lost_replies_and_sessions) {
  auto& a = add();
  auto& b = add();
  a.start({.path = "/g/n", .data = "0"});
  ASSERT_TRUE(until([&] { return a.present(); }));
  std::mt19937_64 random(7);
  for (int i = 1; i <= 30; ++i) {
    SCOPED_TRACE(i);
    switch (random() % 4) {
      case 0: world.lose_next_reply(a.process); break;
      case 1: world.lose_next_request(a.process); break;
      case 2: world.expire_sessions(a.process); break;
      default: break;
    }
    std::optional<errc> stored;
    a.kept.async_set_data(std::to_string(i),
                          [&](result<void> outcome) { stored = outcome ? errc::ok : outcome.error().code(); });
    ASSERT_TRUE(until([&] { return stored.has_value(); }));
    EXPECT_EQ(*stored, errc::ok);
    std::optional<std::string> read;
    b.zk.async_get("/g/n", [&](const result<node>& found) { read = found ? found->data : "none"; });
    ASSERT_TRUE(until([&] { return read.has_value(); }));
    EXPECT_EQ(*read, std::to_string(i));
  }
}

// ---- groups ---------------------------------------------------------------------------------------------------------

TEST_F(RegistrationsInSimulation, a_view_tells_who_joins_leaves_bounces_and_changes) {
  auto& a = add();
  auto& b = add();
  auto& watcher = add();
  watcher.observe("/g");
  ASSERT_TRUE(until([&] { return !watcher.told.empty(); }, 1s));
  EXPECT_THAT(watcher.told, ElementsAre("fresh")) << "an empty list is told too";
  a.start({.path = "/g/a", .data = "1"});
  ASSERT_TRUE(until([&] { return watcher.told.size() == 3; }));
  b.start({.path = "/g/b"});
  ASSERT_TRUE(until([&] { return watcher.told.size() == 5; }));
  a.kept.async_set_data("2", [](const result<void>&) {});
  ASSERT_TRUE(until([&] { return watcher.told.size() == 7; }));
  b.kept = {};
  ASSERT_TRUE(until([&] { return watcher.told.size() == 9; }));
  EXPECT_THAT(watcher.told, ElementsAre("fresh", "joined a 1", "fresh", "joined b", "fresh", "updated a 2", "fresh",
                                        "left b", "fresh"));

  // A member that goes and comes back while the view is cut off: the same name, another one.
  watcher.told.clear();
  watcher.process.cut();
  ASSERT_TRUE(until([&] { return watcher.view.members().freshness == freshness::suspended; }));
  EXPECT_EQ(watcher.view.members().members.size(), 1U) << "as it was";
  world.expire_sessions(a.process);
  world.run_for(2s);
  watcher.process.heal();
  ASSERT_TRUE(until([&] { return watcher.view.members().freshness == freshness::fresh; }));
  world.run_for(1s);
  EXPECT_EQ(watcher.told.front(), "suspended");
  EXPECT_EQ(watcher.told.back(), "fresh");
  EXPECT_THAT(watcher.told, ::testing::Contains("bounced a 2"));
}

TEST_F(RegistrationsInSimulation, a_view_is_never_silently_stale) {
  auto& a = add();
  auto& watcher = add();
  watcher.observe("/g");
  a.start({.path = "/g/a"});
  ASSERT_TRUE(until([&] { return watcher.view.members().members.size() == 1; }));
  watcher.process.cut();
  a.kept = {};
  const auto began = world.now();
  ASSERT_TRUE(until([&] { return watcher.view.members().freshness == freshness::suspended; }));
  EXPECT_LE(world.now() - began, session_timeout) << "as soon as the client notices";
  watcher.zk.close();
  watcher.process.heal();
  world.run_for(1s);
  const auto now = watcher.view.members();
  EXPECT_EQ(now.freshness, freshness::suspended);
  ASSERT_TRUE(now.problem);
  EXPECT_EQ(now.problem->code(), errc::closed);
}

TEST_F(RegistrationsInSimulation, reading_members_reads_all_of_them) {
  auto& a = add();
  std::optional<std::vector<member>> read;
  const auto ask = [&] {
    read.reset();
    membership(a.zk, {.path = "/g"}).async_members([&](result<std::vector<member>> found) {
      read = std::move(found).value();
    });
    return until([&] { return read.has_value(); });
  };
  ASSERT_TRUE(ask());
  EXPECT_TRUE(read->empty()) << "no directory, no member";
  a.start({.path = "/g/b", .data = "x"});
  ASSERT_TRUE(until([&] { return a.present(); }));
  world.drop_connections(a.process);
  ASSERT_TRUE(ask());
  ASSERT_EQ(read->size(), 1U);
  EXPECT_EQ(read->front().id, "b");
  EXPECT_EQ(read->front().data, "x");
  EXPECT_EQ(read->front().czxid, a.kept.status().czxid);
}

// As membership::async_members, where its thread loses the processor in the middle of the call.
TEST(MembersReadOnce, are_the_answer_for_who_asks_when_the_reading_is_over) {
  simulation world;
  keeper one(world);
  one.start({.path = "/g/a"});
  world.run_for(1s);
  const auto once =
      std::make_shared<recipes::cache_hub>(one.zk, recipes::members_in("/g", recipes::cache_watch::nothing));
  once->begin();
  world.run_for(1s);
  std::optional<errc> told;
  once->when_fresh([&](const result<void>& how) { told = how ? errc::ok : how.error().code(); });
  EXPECT_EQ(told, errc::ok);
  EXPECT_EQ(recipes::members_of(*once->current()).members.size(), 1U);
}

TEST_F(RegistrationsInSimulation, a_registration_that_has_ended_is_no_rival_of_the_next) {
  auto& one = add();
  for (std::size_t lost = 0; lost < 8; ++lost) {
    if (lost % 2 == 0) world.drop_connections(one.process);
    world.run_for(lost * 1ms);
    world.lose_next_request(one.process, lost / 2);
    one.kept = {};
    one.start({.path = "/n", .rival = rival_node::fail});
    ASSERT_TRUE(until([&] { return one.answers == 1; }));
    EXPECT_EQ(one.problem, std::nullopt) << lost;
    world.run_for(2s);
    EXPECT_TRUE(one.present());
  }
}

TEST_F(RegistrationsInSimulation, data_that_is_too_large_does_not_keep_the_znode_absent) {
  auto& one = add();
  one.start({.path = "/n", .data = "small"});
  ASSERT_TRUE(until([&] { return one.answers == 1; }));
  one.process.cut();
  ASSERT_TRUE(until([&] { return one.kept.status().presence == presence::absent; }));
  std::vector<error> errors;
  const auto note = [&](const result<void>& stored) { errors.push_back(stored.error()); };
  one.kept.async_set_data("late", note, {.timeout = 1s});
  world.run_for(2s);
  one.kept.async_set_data(std::string(std::size_t{2} << 20U, 'x'), note);
  one.process.heal();
  ASSERT_TRUE(until([&] { return one.present(); }));
  ASSERT_EQ(errors.size(), 2U);
  EXPECT_EQ(errors[0].outcome(), outcome::unknown);
  EXPECT_EQ(errors[1].code(), errc::too_large);
  EXPECT_EQ(world.find("/n")->data, "late");
}

TEST_F(RegistrationsInSimulation, all_data_that_is_accepted_can_be_recreated) {
  auto& one = add();
  one.start({.path = "/n"});
  ASSERT_TRUE(until([&] { return one.answers == 1; }));
  std::size_t accepted = 0;
  for (std::size_t bytes = 1'048'575; bytes > 1'048'000 && accepted == 0; bytes -= 8) {
    one.kept.async_set_data(std::string(bytes, 'x'), [&accepted, bytes](const result<void>& stored) {
      if (stored) accepted = bytes;
    });
    world.run_for(1s);
  }
  ASSERT_NE(accepted, 0U);
  one.process.cut();
  ASSERT_TRUE(until([&] { return one.kept.status().presence == presence::absent; }));
  one.process.heal();
  ASSERT_TRUE(until([&] { return one.present(); }));
  EXPECT_EQ(world.find("/n")->data.size(), accepted);
}

TEST_F(RegistrationsInSimulation,
       a_persistent_znode_with_a_child_stays_and_is_adopted_with_the_new_data_or_not_at_all) {
  auto& one = add();
  one.zk.async_create("/n", "old", {}, nullptr);
  one.zk.async_create("/n/child", "", {}, nullptr);
  one.start({.path = "/n", .data = std::string(std::size_t{2} << 20U, 'x'), .mode = create_mode::persistent});
  ASSERT_TRUE(until([&] { return one.answers == 1; }));
  EXPECT_EQ(one.problem, errc::too_large);
  std::vector<errc> removals;
  for (std::size_t lost = 0; lost < 10; ++lost) {
    lost % 2 == 0 ? world.lose_next_request(one.process, lost / 2) : world.lose_next_reply(one.process, lost / 2);
    one.start({.path = "/n", .data = std::to_string(lost), .mode = create_mode::persistent});
    ASSERT_TRUE(until([&] { return one.answers == 1; }));
    EXPECT_EQ(world.find("/n")->data, std::to_string(lost));
    one.kept.async_remove([&](const result<void>& gone) { removals.push_back(gone ? errc::ok : gone.error().code()); });
  }
  world.run_for(3s);
  EXPECT_EQ(removals, std::vector(10, errc::not_empty));
}

TEST_F(RegistrationsInSimulation, a_persistent_znode_that_is_being_deleted_is_not_adopted) {
  auto& one = add();
  for (std::size_t lost = 0; lost < 8; ++lost) {
    if (lost % 2 == 0) world.drop_connections(one.process);
    world.run_for(lost * 1ms);
    world.lose_next_request(one.process, lost / 2);
    one.kept = {};
    one.start({.path = "/n", .mode = create_mode::persistent});
    ASSERT_TRUE(until([&] { return one.answers == 1; }));
    EXPECT_FALSE(world.run_until([&] { return !world.find("/n"); }, 2s)) << lost;
  }
}

// A deletion with a condition on the group's znode would fail whenever another member has left first.
TEST(MembersThatLeaveTogether, do_not_delay_each_other) {
  constexpr std::size_t count = 55;
  constexpr duration round_trip = 20ms;
  simulation world{{.least_latency = round_trip / 2, .most_latency = round_trip / 2}};
  std::vector<std::unique_ptr<keeper>> members;
  for (std::size_t i = 0; i < count; ++i) {
    auto& one = *members.emplace_back(std::make_unique<keeper>(world));
    membership group(one.zk, {.path = "/group"});
    one.kept = wait_for<registration>(world, [&](auto done) {
                 group.async_join(std::to_string(i), "", std::move(done));
               }).value();
  }
  const auto began = world.now();
  std::size_t left = 0;
  for (auto& one : members) one->kept.async_remove([&](const result<void>& gone) { left += gone ? 1U : 0U; });
  ASSERT_TRUE(world.run_until([&] { return left == count; }));
  EXPECT_LE(world.now() - began, 5 * round_trip);
  EXPECT_THAT(world.nodes("/group/"), ::testing::IsEmpty());
}

}  // namespace registration_sim_test
}  // namespace zkr::testing

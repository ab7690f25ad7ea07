#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/one_client.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"

// Barriers with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

constexpr duration session_timeout = 4s;
struct barrier_client : one_client {
  simulation::process& other_process = world.add_process();
  client other = other_process.connect({.session_timeout = session_timeout}).value();
  double_barrier pair{zk, {.path = "/b", .member_count = 2, .id = "ours"}};
  double_barrier pair_of_other{other, {.path = "/b", .member_count = 2, .id = "theirs"}};

  barrier_client() {
    EXPECT_TRUE(world.run_until([&] { return other.session().state == session_state::connected; }));
  }
  /// Both enter, and are inside.
  std::pair<barrier_member, barrier_member> enter_both() {
    std::optional<result<barrier_member>> first;
    std::optional<result<barrier_member>> second;
    pair.async_enter([&](result<barrier_member> in) { first.emplace(std::move(in)); });
    pair_of_other.async_enter([&](result<barrier_member> in) { second.emplace(std::move(in)); });
    EXPECT_TRUE(world.run_until([&] { return first && second; }));
    return {std::move(**first), std::move(**second)};
  }
};

TEST(DoubleBarrierInSimulation, a_round_is_complete_whatever_is_lost) {
  at_every_step<barrier_client>([](barrier_client& at, auto fault) {
    fault();
    auto [ours, theirs] = at.enter_both();
    std::optional<bool> we_left;
    std::optional<bool> they_left;
    ours.async_leave([&](const result<void>& left) { we_left = left.has_value(); });
    at.world.run_for(50ms);
    theirs.async_leave([&](const result<void>& left) { they_left = left.has_value(); });
    ASSERT_TRUE(at.world.run_until([&] { return we_left && they_left; }));
    EXPECT_TRUE(*we_left && *they_left);
    EXPECT_THAT(at.world.nodes("/b/"), ::testing::IsEmpty());
  });
}

TEST(DoubleBarrierInSimulation, a_cancelled_enter_leaves_nothing_whatever_is_lost) {
  for (const auto after : {0ms, 1ms, 3ms, 50ms, 400ms}) {
    at_every_step<barrier_client>([after](barrier_client& at, auto fault) {
      std::stop_source stop;
      std::optional<errc> ended;
      fault();
      at.pair.async_enter([&](const result<barrier_member>& in) { ended = in ? errc::ok : in.error().code(); },
                          {.stop = stop.get_token()});
      at.world.run_for(after);
      stop.request_stop();
      ASSERT_TRUE(at.world.run_until([&] { return ended.has_value(); }, 1s));
      EXPECT_EQ(*ended, errc::cancelled);
      EXPECT_TRUE(at.world.run_until([&] { return at.world.nodes("/b/").empty(); }));
      at.world.run_for(2s);
      EXPECT_THAT(at.world.nodes("/b/"), ::testing::IsEmpty());
    });
  }
}

TEST(DoubleBarrierInSimulation, a_ready_that_all_members_left_by_dying_lets_nobody_in) {
  barrier_client at;
  {
    auto both = at.enter_both();
    at.world.expire_sessions(at.process);
    at.world.expire_sessions(at.other_process);
    ASSERT_TRUE(at.world.run_until([&] {
      return at.zk.session().generation == 2 && at.other.session().generation == 2 &&
             at.zk.session().state == session_state::connected && at.other.session().state == session_state::connected;
    }));
  }
  ASSERT_THAT(at.world.nodes("/b/"), ::testing::ElementsAre("/b/ready"));
  std::optional<result<barrier_member>> first;
  at.pair.async_enter([&](result<barrier_member> in) { first.emplace(std::move(in)); });
  at.world.run_for(5s);
  ASSERT_FALSE(first) << "it has begun alone";
  std::optional<result<barrier_member>> second;
  at.pair_of_other.async_enter([&](result<barrier_member> in) { second.emplace(std::move(in)); });
  ASSERT_TRUE(at.world.run_until([&] { return first && second; }));
  EXPECT_TRUE(*first && *second);
}

TEST(DoubleBarrierInSimulation, who_has_counted_members_that_have_left_lets_nobody_in) {
  barrier_client at;
  auto& slow_process = at.world.add_process();
  auto slow = slow_process.connect({.session_timeout = session_timeout}).value();
  ASSERT_TRUE(at.world.run_until([&] { return slow.session().state == session_state::connected; }));
  std::vector<std::string> entered;
  const auto enter = [&](const client& who, std::string name, call_options wait) {
    double_barrier(who, {.path = "/b", .member_count = 3, .id = name})
        .async_enter(
            [&entered, name](const result<barrier_member>& in) {
              if (in) entered.push_back(name);
            },
            std::move(wait));
  };
  std::stop_source give_up;
  enter(at.other, "first", {.stop = give_up.get_token()});
  enter(at.other, "second", {.stop = give_up.get_token()});
  ASSERT_TRUE(at.world.run_until([&] { return at.world.nodes("/b/").size() == 2; }, 1s));
  slow_process.cut(0, cut_way::back);
  enter(slow, "slow", {});
  ASSERT_TRUE(at.world.run_until([&] { return at.world.nodes("/b/").size() == 3; }, 1s));
  at.world.run_for(10ms);  // three were listed, and it does not know yet
  give_up.request_stop();
  ASSERT_TRUE(at.world.run_until([&] { return at.world.nodes("/b/").size() == 1; }, 100ms));
  enter(at.zk, "late", {});
  at.world.run_for(50ms);
  slow_process.heal();
  at.world.run_for(1s);
  EXPECT_THAT(entered, ::testing::IsEmpty()) << "there are two";
}

TEST(DoubleBarrierInSimulation, who_replaces_a_member_that_died_begins_at_once) {
  barrier_client at;
  auto [ours, theirs] = at.enter_both();
  at.world.expire_sessions(at.other_process);
  ASSERT_TRUE(at.world.run_until([&] { return at.other.session().generation == 2; }));
  std::optional<result<barrier_member>> again;
  at.pair_of_other.async_enter([&](result<barrier_member> in) { again.emplace(std::move(in)); });
  ASSERT_TRUE(at.world.run_until([&] { return again.has_value(); }));
  EXPECT_TRUE(*again);
}

TEST(DoubleBarrierInSimulation, one_who_sees_ready_when_the_others_have_left_begins_all_the_same) {
  barrier_client at;
  std::optional<result<barrier_member>> ours;
  at.pair.async_enter([&](result<barrier_member> in) { ours.emplace(std::move(in)); });
  at.world.run_for(100ms);
  at.process.pause();  // it wakes up late
  std::optional<result<barrier_member>> theirs;
  at.pair_of_other.async_enter([&](result<barrier_member> in) { theirs.emplace(std::move(in)); });
  ASSERT_TRUE(at.world.run_until([&] { return theirs.has_value(); }));
  (*theirs)->async_leave([](const result<void>&) {}, {.timeout = 100ms});
  at.world.run_for(500ms);
  at.process.resume();
  ASSERT_TRUE(at.world.run_until([&] { return ours.has_value(); }));
  EXPECT_TRUE(*ours);
}

errc enter_within_a_second(barrier_client& at, const client& who, const double_barrier_options& options) {
  return code_of(at.wait<barrier_member>(
      [&](auto done) { double_barrier(who, options).async_enter(std::move(done), {.timeout = 1s}); }));
}

TEST(DoubleBarrierInSimulation, needs_a_member_count_and_an_id) {
  barrier_client at;
  EXPECT_EQ(enter_within_a_second(at, at.zk, {.path = "/b", .id = "a"}), errc::invalid_argument);
  EXPECT_EQ(enter_within_a_second(at, at.zk, {.path = "/b", .member_count = 1, .id = ""}), errc::invalid_argument);
  EXPECT_THAT(at.world.nodes("/b"), ::testing::IsEmpty());
}

TEST(DoubleBarrierInSimulation, a_restarted_member_counts_once_for_itself_and_for_the_others) {
  barrier_client at;
  auto& crashing = at.world.add_process();
  const auto before = crashing.connect({.session_timeout = 10s}).value();
  const double_barrier_options restarted{.path = "/b", .member_count = 3, .id = "restarted"};
  double_barrier(before, restarted).async_enter({});
  at.world.run_for(100ms);
  crashing.crash();
  std::optional<result<barrier_member>> again;
  double_barrier(at.zk, restarted).async_enter([&](result<barrier_member> in) { again.emplace(std::move(in)); });
  at.world.run_for(100ms);
  ASSERT_EQ(at.world.nodes("/b/").size(), 2U);
  EXPECT_EQ(enter_within_a_second(at, at.other, {.path = "/b", .member_count = 3, .id = "second"}), errc::timed_out);
  ASSERT_FALSE(again);
  double_barrier(at.other, {.path = "/b", .member_count = 3, .id = "second"}).async_enter({});
  EXPECT_EQ(enter_within_a_second(at, at.other, {.path = "/b", .member_count = 3, .id = "third"}), errc::ok);
  EXPECT_TRUE(at.world.run_until([&] { return again.has_value(); }, 1s));
}

// Curator writes the host's address into each member's znode.
TEST(DoubleBarrierInSimulation, members_of_other_clients_count_each_even_with_equal_data) {
  barrier_client at;
  ASSERT_TRUE(at.create("/b"));
  for (const char* path : {"/b/10000000-0000-4000-8000-000000000000", "/b/20000000-0000-4000-8000-000000000000"})
    ASSERT_TRUE(at.create(path, "10.0.0.1", {.mode = create_mode::ephemeral}));
  EXPECT_EQ(enter_within_a_second(at, at.other, {.path = "/b", .member_count = 3, .id = "10.0.0.1"}), errc::ok);
}

TEST(DoubleBarrierInSimulation, a_persistent_child_is_an_error_and_no_member) {
  barrier_client at;
  ASSERT_TRUE(at.create("/b"));
  ASSERT_TRUE(at.create("/b/input"));
  EXPECT_EQ(enter_within_a_second(at, at.zk, {.path = "/b", .member_count = 2, .id = "a"}), errc::data_inconsistency);
  ASSERT_TRUE(at.create("/b/ready"));
  EXPECT_EQ(enter_within_a_second(at, at.zk, {.path = "/b", .member_count = 3, .id = "a"}), errc::data_inconsistency)
      << "it is older than ready, like a member of a round in progress";
  EXPECT_THAT(at.world.nodes("/b/"), ::testing::ElementsAre("/b/input", "/b/ready"));
}

TEST(DoubleBarrierInSimulation, leave_does_not_wait_for_a_persistent_child) {
  barrier_client at;
  double_barrier alone(at.zk, {.path = "/b", .member_count = 1, .id = "a"});
  auto inside = at.wait<barrier_member>([&](auto done) { alone.async_enter(std::move(done)); }).value();
  ASSERT_TRUE(at.create("/b/output"));
  const auto left = at.wait<void>([&](auto done) { inside.async_leave(std::move(done), {.timeout = 1s}); });
  EXPECT_EQ(code_of(left), errc::data_inconsistency);
}

TEST(DoubleBarrierInSimulation, opens_although_a_member_of_curator_has_deleted_ready_at_once) {
  barrier_client at;
  std::optional<result<barrier_member>> ours;
  at.pair.async_enter([&](result<barrier_member> in) { ours.emplace(std::move(in)); });
  at.world.run_for(100ms);
  at.other.async_create("/b/curator", "", {.mode = create_mode::ephemeral}, {});
  at.other.async_commit(transaction().create("/b/ready").remove("/b/curator").remove("/b/ready"), {});
  ASSERT_TRUE(at.world.run_until([&] { return ours.has_value(); }, 1s));
  EXPECT_TRUE(*ours);
}

TEST(BarrierInSimulation, who_waits_passes_once_it_is_lifted_whatever_is_lost) {
  at_every_step<barrier_client>([](barrier_client& at, auto fault) {
    barrier theirs(at.other, {.path = "/gate"});
    barrier ours(at.zk, {.path = "/gate"});
    ASSERT_TRUE(at.wait<void>([&](auto done) { theirs.async_set(std::move(done)); }));
    fault();
    std::optional<bool> passed;
    ours.async_wait([&](const result<void>& answer) { passed = answer.has_value(); });
    at.world.run_for(300ms);
    EXPECT_FALSE(passed);
    ASSERT_TRUE(at.wait<void>([&](auto done) { theirs.async_lift(std::move(done)); }));
    ASSERT_TRUE(at.world.run_until([&] { return passed.has_value(); }));
    EXPECT_TRUE(*passed);
  });
}

}  // namespace
}  // namespace zkr::testing

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "kit/lock_break.hpp"
#include "sim/one_client.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/tree.hpp"

// Who may write and delete the znode of a holder: the holder itself, a revocation request, and a break.
namespace zkr::testing::contender_data_sim_test {
namespace {

using namespace std::chrono_literals;
using detail::break_result;
using ::testing::IsEmpty;

constexpr duration timeout = 4s;

struct holder_world : one_client {
  client other = world.add_process().connect({.session_timeout = timeout}).value();
  std::optional<break_result> broke;

  leadership lead() {
    return wait<leadership>(
               [&](auto done) { leader_election(zk, {.path = "/e", .id = "a"}).async_campaign(std::move(done)); })
        .value();
  }
  leadership claim(const client& by, const std::string& id) {
    return wait<leadership>(
               [&](auto done) { claim_election(by, {.path = "/k/c", .id = id}).async_campaign(std::move(done)); })
        .value();
  }
  result<void> set_data(leadership& of, const std::string& data, const call_options& how = {}) {
    return wait<void>([&](auto done) { of.async_set_data(data, std::move(done), how); });
  }
  [[nodiscard]] std::string data_of(const std::string& path) const {
    return world.find(path).value_or(node{"gone", {}}).data;
  }

  void start_break(detail::break_request request) {
    request.longest_session = [] { return timeout; };
    detail::async_break(other, std::move(request),
                        [this](const result<break_result>& ended) { broke = ended.value(); });
  }
  /// Marks a znode as a break does that is killed right afterwards.
  void mark(const std::string& path) {
    other.async_set(path, "__BREAK__ " + data_of(path), any_version, {});
    ASSERT_TRUE(world.run_until([&] { return data_of(path).starts_with("__BREAK__ "); }));
  }
  /// Writes the znode without regard to the mark, as set_data() of earlier releases does, until `is_over` returns true.
  bool erase_marks_until(const std::string& path, duration every, const std::function<bool()>& is_over,
                         duration limit) {
    for (const auto end = world.now() + limit; world.now() < end;) {
      zk.async_set(path, "erased", any_version, {});
      if (world.run_until(is_over, every)) return true;
    }
    return false;
  }
};

struct contender_data : ::testing::Test, holder_world {};

TEST_F(contender_data, a_leader_that_is_being_broken_keeps_its_id) {
  const auto leader = lead();
  mark(leader.path());
  const auto seen = wait<std::vector<participant>>(
      [&](auto done) { leader_election(other, {.path = "/e"}).async_participants(std::move(done)); });
  EXPECT_EQ(seen.value().at(0), (participant{"a", leader.path(), leader.fencing_token(), true, true}));
}

TEST_F(contender_data, a_holder_that_is_being_broken_keeps_its_id) {
  mutex lock(zk, {.path = "/m", .id = "a"});
  const auto held = wait<held_lock>([&](auto done) { lock.async_acquire(std::move(done)); }).value();
  mark(held.path());
  const auto seen = wait<std::vector<lock_contender>>([&](auto done) { lock.async_contenders(std::move(done)); });
  EXPECT_EQ(seen.value().at(0).id, "a");
  EXPECT_TRUE(seen.value().at(0).being_broken);
}

// ---- writers keep the mark ----

TEST_F(contender_data, set_data_keeps_the_mark_of_a_break) {
  auto leader = lead();
  mark(leader.path());
  ASSERT_TRUE(set_data(leader, "ready"));
  EXPECT_EQ(data_of(leader.path()), "__BREAK__ ready");
  EXPECT_TRUE(world.run_until([&] { return !leader.held(); }, timeout / 3));
}

TEST_F(contender_data, set_data_keeps_a_mark_that_arrives_at_any_moment) {
  for (duration delay{}; delay < 8ms; delay += 500us) {
    auto leader = lead();
    leader.async_set_data("ready", {});
    world.run_for(delay);
    other.async_set(leader.path(), "__BREAK__ a", any_version, {});
    world.run_for(50ms);
    EXPECT_THAT(data_of(leader.path()), ::testing::StartsWith("__BREAK__ ")) << delay.count();
  }
}

TEST_F(contender_data, a_revocation_request_keeps_the_mark_and_reaches_the_listener) {
  mutex lock(zk, {.path = "/m", .id = "a"});
  const auto held = wait<held_lock>([&](auto done) { lock.async_acquire(std::move(done)); }).value();
  bool is_asked = false;
  const auto listener = lock.on_revocation_request(held, [&] { is_asked = true; });
  mark(held.path());
  const lock_contender whom{"a", held.path(), held.fencing_token(), true};
  ASSERT_TRUE(
      wait<void>([&](auto done) { mutex(other, {.path = "/m"}).async_request_revocation(whom, std::move(done)); }));
  EXPECT_EQ(data_of(held.path()), "__BREAK__ __REVOKE__");
  EXPECT_TRUE(world.run_until([&] { return !held.held(); }, timeout / 3));
  EXPECT_TRUE(is_asked);
}

// ---- set_data ----

TEST_F(contender_data, calls_of_set_data_are_applied_in_order) {
  auto leader = lead();
  std::vector<int> stored;
  for (int i = 0; i < 20; ++i) {
    leader.async_set_data(std::to_string(i), [&stored, i](const result<void>& how) { stored.push_back(how ? i : -1); });
    world.run_for(1ms);
  }
  ASSERT_TRUE(world.run_until([&] { return stored.size() == 20; }));
  EXPECT_TRUE(stored.front() == 0 && std::is_sorted(stored.begin(), stored.end())) << ::testing::PrintToString(stored);
  EXPECT_EQ(data_of(leader.path()), "19");
}

TEST_F(contender_data, a_call_that_waits_for_an_earlier_one_keeps_its_own_timeout) {
  auto leader = lead();
  process.cut();
  leader.async_set_data("first", {});
  const auto began = world.now();
  const auto second = set_data(leader, "second", {.timeout = 50ms});
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().code(), errc::timed_out);
  EXPECT_EQ(second.error().outcome(), outcome::not_applied);
  EXPECT_LT(world.now() - began, 60ms);
  process.heal();
  ASSERT_TRUE(set_data(leader, "third"));
  EXPECT_EQ(world.find(leader.path())->stat.version, 2);
}

TEST(contender_data_faults, set_data_survives_the_loss_of_any_request_or_reply) {
  at_every_step<holder_world>([](holder_world& at, const auto& fault) {
    auto leader = at.lead();
    fault();
    EXPECT_TRUE(at.set_data(leader, "ready"));
    EXPECT_EQ(at.data_of(leader.path()), "ready");
  });
}

// ---- breaks ----

TEST_F(contender_data, a_break_writes_an_erased_mark_again) {
  const auto leader = lead();
  start_break({.path = leader.path()});
  EXPECT_TRUE(erase_marks_until(
      leader.path(), 50ms, [&] { return !leader.held(); }, timeout));
}

TEST_F(contender_data, a_forced_break_does_not_delete_a_znode_whose_mark_has_not_stood) {
  const auto holder = create("/_c_a-latch-", "a", {.mode = create_mode::ephemeral_sequential}).value().path;
  start_break({.path = holder, .lease = 1s});
  ASSERT_TRUE(erase_marks_until(
      holder, 300ms, [&] { return broke.has_value(); }, 5s));
  EXPECT_EQ(broke, break_result::overwritten);
  EXPECT_TRUE(get(holder));
}

TEST_F(contender_data, a_break_waits_as_long_as_a_session_can_take_to_expire_and_changes_no_acl) {
  const auto holder = create("/_c_a-latch-", "a", {.mode = create_mode::ephemeral_sequential}).value().path;
  start_break({.path = holder});
  EXPECT_FALSE(world.run_until([&] { return broke.has_value(); }, timeout + timeout / 2));
  ASSERT_TRUE(world.run_until([&] { return broke.has_value(); }, timeout / 4));
  EXPECT_EQ(broke, break_result::unanswered);
  EXPECT_EQ(data_of(holder), "a");
  EXPECT_EQ(get(holder).value().stat.aversion, 0);
}

TEST_F(contender_data, a_break_spares_the_next_leader_at_the_same_path) {
  const auto first_token = claim(zk, "a").fencing_token();
  const auto second = claim(zk, "b");
  start_break({.path = "/k/c", .epoch_path = "/k/c_epoch", .czxid = first_token});
  world.run_for(timeout);
  EXPECT_EQ(broke, break_result::gone);
  EXPECT_TRUE(second.held());
}

// ---- a claim election whose tree is deleted and recreated ----

TEST_F(contender_data, a_former_leader_neither_writes_nor_deletes_the_claim_in_a_recreated_tree) {
  auto former = claim(zk, "a");
  process.cut();
  former.async_set_data("late", {});
  (void)former.release();
  ASSERT_TRUE(
      wait<void>([&](auto done) { async_remove_tree(other, "/k", {.including_ephemerals = true}, std::move(done)); }));
  const auto next = claim(other, "b");
  process.heal();
  world.run_for(1s);
  EXPECT_EQ(data_of("/k/c"), "b");
  EXPECT_TRUE(next.held());
}

TEST_F(contender_data, a_claim_leaves_no_guard_behind) {
  ASSERT_TRUE(
      wait<void>([&, resigning = claim(zk, "a")](auto done) mutable { resigning.async_resign(std::move(done)); }));
  EXPECT_THAT(world.nodes("/k/c_epoch/"), IsEmpty());
  const auto deposed = claim(zk, "a");
  EXPECT_EQ(world.nodes("/k/c_epoch/").size(), 1U);
  other.async_remove("/k/c", any_version, {});
  world.run_for(1s);
  EXPECT_THAT(world.nodes("/k/c_epoch/"), IsEmpty());
}

TEST_F(contender_data, a_claim_needs_no_permission_to_create_its_guard) {
  ASSERT_TRUE(create("/k"));
  ASSERT_TRUE(create("/k/c_epoch", "0", {.acl = {{perms::read | perms::write, "world", "anyone"}}}));
  auto leader = claim(zk, "a");
  EXPECT_TRUE(wait<void>([&](auto done) { leader.async_resign(std::move(done)); }));
  EXPECT_FALSE(world.find("/k/c"));
}

// ---- versions that pass through -1 ----

TEST_F(contender_data, a_holder_whose_znode_has_the_version_minus_one_notices_a_break) {
  const auto leader = lead();
  ASSERT_TRUE(world.set_version(leader.path(), -1));
  world.run_for(timeout);
  start_break({.path = leader.path()});
  EXPECT_TRUE(world.run_until([&] { return !leader.held(); }, timeout / 2));
}

TEST_F(contender_data, only_while_rejects_a_former_leader_whatever_the_version_of_the_epoch) {
  (void)claim(zk, "first");
  for (const std::int32_t version : {-2, -1}) {
    ASSERT_TRUE(world.run_until([&] { return !world.find("/k/c"); }));
    ASSERT_TRUE(world.set_version("/k/c_epoch", version));
    auto former = claim(zk, "a");
    transaction late;
    late.only_while(former).create("/late");
    ASSERT_TRUE(former.release());
    const auto next = claim(other, "b");
    const auto written =
        wait<std::vector<transaction_result>>([&](auto done) { zk.async_commit(late, std::move(done)); });
    ASSERT_FALSE(written) << version;
    EXPECT_EQ(written.error().code(), errc::ownership_lost);
  }
}

}  // namespace
}  // namespace zkr::testing::contender_data_sim_test

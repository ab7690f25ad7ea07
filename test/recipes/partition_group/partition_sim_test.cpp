#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <map>
#include <set>

#include "recipes/partition_group/group_records.hpp"
#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/partition_map.hpp"

namespace zkr::testing::partition_sim_test {
namespace {

using namespace std::chrono_literals;

/// Counts each read of a multiRead as a request.
struct traffic final : observer {
  int requests = 0;
  int renewals = 0;
  std::vector<errc> problems;
  void on_background_error(const error& problem) override { problems.push_back(problem.code()); }
  void on_machine_step(const recipes::machine_step& step) override { requests += step.answered.empty() ? 0 : 1; }
  void on_lease(duration /*left*/, duration /*timeout*/) override { ++renewals; }
};

struct broker {
  simulation::process* process = nullptr;
  std::optional<client> zk;
  std::map<int, partition> owned;
  std::set<int> standby;
  std::optional<partition_group> group;
  std::optional<result<void>> joined;
  bool hangs = false;
};

struct partitions : ::testing::Test {
  simulation world;
  std::shared_ptr<traffic> seen = std::make_shared<traffic>();
  client outsider = world.add_process().connect().value();
  partition_admin admin{outsider, "/g"};
  std::deque<broker> brokers;
  int count = 12;
  int assignments = 0;
  std::map<int, time_point> released_at;
  duration longest_gap{};

  broker& start(partition_group_options options = {}) {
    auto& one = brokers.emplace_back();
    one.process = &world.add_process();
    one.zk = one.process->connect({.session_timeout = 4s, .observer = seen}).value();
    if (options.path.empty()) options.path = "/g";
    if (options.id.empty()) options.id = "b" + std::to_string(brokers.size() - 1);
    options.initial_count = options.initial_count == 0 ? count : options.initial_count;
    options.requires_count = options.initial_count != 0;
    auto assigned = [this, &one](partition given) {
      ++assignments;
      const auto number = given.number();
      if (released_at.contains(number)) longest_gap = std::max(longest_gap, world.now() - released_at[number]);
      one.owned[number] = std::move(given);
    };
    auto revoked = [this, &one](int number) {
      if (one.hangs) return;
      released_at[number] = world.now();
      (void)one.owned[number].set_checkpoint("by " + std::to_string(one.owned[number].fencing_token()));
      one.owned.erase(number);
    };
    auto standby = [&one](int number, bool on) {
      if (on) one.standby.insert(number);
      if (!on) one.standby.erase(number);
    };
    one.group.emplace(*one.zk, std::move(options)).async_join({assigned, revoked, standby}, [&one](result<void> how) {
      one.joined = std::move(how);
    });
    return one;
  }
  broker& add(partition_group_options options = {}) {
    auto& one = start(std::move(options));
    EXPECT_TRUE(world.run_until([&] { return one.joined.has_value(); }));
    world.run_for(300ms);
    return one;
  }
  std::string refusal(partition_group_options options, errc expected) {
    const auto how = add(std::move(options)).joined.value_or(result<void>());
    EXPECT_EQ(code_of(how), expected);
    return how ? "" : how.error().detail();
  }
  template <typename Start>
  errc call(Start begin) {
    return code_of(wait_for<void>(world, begin));
  }
  void drain(broker& one) {
    EXPECT_EQ(call([&](auto done) { one.group->async_drain(std::move(done)); }), errc::ok);
  }
  errc commit(const transaction& writes) {
    return code_of(wait_for<std::vector<transaction_result>>(
        world, [&](auto done) { outsider.async_commit(writes, std::move(done)); }));
  }
  void delete_group() {
    transaction writes;
    const auto all = world.nodes("/g");
    for (auto path = all.rbegin(); path != all.rend(); ++path) writes.remove(*path);
    EXPECT_EQ(commit(writes), errc::ok);
  }
  void set_acl(const std::string& path, const acl_list& acl) {
    EXPECT_EQ(call([&](auto done) { outsider.async_set_acl(path, acl, any_version, std::move(done)); }), errc::ok);
  }
  [[nodiscard]] std::int64_t czxid_of(const std::string& path) const {
    return world.find(path).value_or(node()).stat.czxid;
  }
  partition_map status() {
    world.run_for(300ms);
    return wait_for<partition_map>(world, [&](auto done) { admin.async_status(std::move(done)); }).value();
  }
  [[nodiscard]] std::vector<int> loads() const {
    std::vector<int> all;
    for (const auto& one : brokers) {
      all.push_back(0);
      for (const auto& entry : one.owned) all.back() += entry.second.held() ? 1 : 0;
    }
    return all;
  }
  /// Adds members, and one more when they are balanced. Returns the requests that the last one causes.
  int requests_of_a_join(int members) {
    while (std::ssize(brokers) < members - 1) start();
    world.run_for(3s);
    seen->requests = assignments = 0;
    const auto began = world.now();
    const auto& last = start();
    EXPECT_TRUE(world.run_until([&] { return std::ssize(last.owned) == count / members; }, 2s));
    const auto took = world.now() - began;
    EXPECT_TRUE(status().settled());
    EXPECT_EQ(loads(), std::vector(brokers.size(), count / members));
    EXPECT_EQ(assignments, count / members);
    std::cout << members << " members: " << assignments << " moves, " << seen->requests << " requests, " << took / 1ms
              << " ms\n";
    return seen->requests;
  }
};

TEST_F(partitions, are_shared_by_weight_and_only_the_moving_ones_are_interrupted) {
  auto& first = add({.weight = 2});
  const auto token = first.owned[0].fencing_token();
  auto& second = add();
  EXPECT_EQ(loads(), (std::vector{8, 4}));
  EXPECT_EQ(assignments, 12 + 4);
  for (const auto& [number, one] : second.owned) {
    EXPECT_EQ(one.checkpoint(), "by " + std::to_string(token));
    EXPECT_GT(one.fencing_token(), token);
    EXPECT_EQ(one.fencing_token(), world.find(one.path()).value_or(node()).stat.czxid);
  }
}

TEST_F(partitions, a_join_costs_requests_for_its_moves_and_not_for_the_group) {
  const char* const wanted = std::getenv("ZKR_TEST_PARTITION_MEMBERS");  // NOLINT(concurrency-mt-unsafe): one thread
  const int members = wanted != nullptr ? std::stoi(wanted) : 60;
  count = 20 * members;
  EXPECT_LE(requests_of_a_join(members), 20 * 10);
  std::size_t largest = 0;
  for (const auto& path : world.nodes("/g")) largest = std::max(largest, world.find(path).value_or(node()).data.size());
  EXPECT_LT(largest, 1000U);
}

TEST_F(partitions, lease_renewals_do_not_grow_with_the_partitions) {
  count = 500;
  add();
  EXPECT_EQ(loads(), std::vector{500}) << "missing znodes are read in large batches too";
  seen->renewals = seen->requests = 0;
  world.run_for(4s);
  EXPECT_EQ(loads(), std::vector{500});
  EXPECT_LE(seen->renewals, 10);
  EXPECT_EQ(seen->requests, 0);
}

TEST_F(partitions, a_rolling_restart_leaves_them_without_an_owner_for_milliseconds) {
  count = 1000;
  for (int i = 0; i < 10; ++i) start();
  world.run_for(2s);
  released_at.clear();
  longest_gap = {};
  for (std::size_t i = 0; i < 10; ++i) {
    drain(brokers[i]);
    add({.id = "b" + std::to_string(i)});
  }
  EXPECT_TRUE(status().settled());
  std::cout << "longest gap: " << longest_gap / 1ms << " ms\n";
  EXPECT_LT(longest_gap, 50ms);
}

TEST_F(partitions, of_a_crashed_planner_go_to_their_standbys_in_other_zones_at_once) {
  auto& first = add({.standbys = 1, .zone = "a"});
  const auto& neighbour = add({.standbys = 1, .zone = "a"});
  const auto& other = add({.standbys = 1, .zone = "b"});
  EXPECT_EQ(other.standby.size(), 8U);
  EXPECT_EQ(call([&](auto done) { admin.async_pause(std::move(done)); }), errc::ok);
  world.expire_sessions(*first.process);  // as close_on_crash does
  first.process->crash();
  EXPECT_TRUE(world.run_until([&] { return other.owned.size() == 8; }, 100ms));
  EXPECT_EQ(status().partitions[0].standbys.size(), 1U);
  EXPECT_EQ(neighbour.standby.size(), 8U);
  EXPECT_EQ(other.standby.size(), 4U);
}

TEST_F(partitions, stay_reserved_through_an_announced_restart_until_its_grace_ends) {
  const auto restart = [&](broker& one) {
    EXPECT_EQ(call([&](auto done) { one.group->async_leave_for_restart(2s, std::move(done)); }), errc::ok);
  };
  auto& first = add();
  add();
  restart(first);
  world.run_for(1s);
  EXPECT_FALSE(status().find("b0")->present);
  assignments = 0;
  auto& again = add({.id = "b0"});
  EXPECT_EQ(loads(), (std::vector{0, 6, 6}));
  EXPECT_EQ(assignments, 6);
  restart(again);
  world.run_for(2200ms);
  EXPECT_EQ(loads(), (std::vector{0, 12, 0}));
  EXPECT_EQ(status().members.size(), 1U);
}

TEST_F(partitions, stay_reserved_for_a_crashed_member_that_has_a_grace) {
  const auto& stays = add();
  add({.crash_grace = 3s}).process->crash();
  EXPECT_TRUE(*add({.id = "b1", .id_wait = 6s}).joined);
  EXPECT_EQ(stays.owned.size(), 6U);
  EXPECT_EQ(assignments, 12 + 6 + 6);
}

// The process may exit without closing its client. A znode that it left in the election would stop all moves.
TEST_F(partitions, of_a_member_that_has_left_are_not_planned_by_it) {
  enum class role { alone, planner, candidate };
  for (const auto as : {role::alone, role::planner, role::candidate}) {
    for (const bool restarts : {false, true}) {
      for (const auto stay : {0ms, 1ms, 3ms, 10ms, 300ms}) {
        const auto path = "/g" + std::to_string(brokers.size());
        if (as == role::candidate) add({.path = path});
        auto& one = start({.path = path});
        ASSERT_TRUE(world.run_until([&] { return one.joined.has_value(); }));
        if (as == role::planner) start({.path = path});
        world.run_for(stay);
        const auto leave = [&](auto done) {
          restarts ? one.group->async_leave_for_restart(2s, std::move(done)) : one.group->async_drain(std::move(done));
        };
        ASSERT_EQ(call(leave), errc::ok);
        for (const auto& left : world.nodes(path + "/"))
          EXPECT_NE(world.find(left).value().stat.ephemeral_owner, one.zk->session().id) << left;
      }
    }
  }
}

TEST_F(partitions, are_taken_from_an_owner_that_hangs) {
  auto& first = add({.drain_timeout = 1s});
  first.hangs = true;
  add();
  const auto& moving = first.owned[0];
  EXPECT_TRUE(moving.revoked() && moving.at_risk().stop_requested() && moving.held());
  EXPECT_FALSE(first.owned[11].at_risk().stop_requested());
  EXPECT_EQ(status().partitions[0].target, "b1");
  world.run_for(1s);
  EXPECT_TRUE(moving.lost().stop_requested() && !moving.held());
  EXPECT_EQ(seen->problems, std::vector(6, errc::ownership_lost));
  world.run_for(4s);
  EXPECT_EQ(loads(), (std::vector{6, 6}));
  transaction late;
  late.only_while(moving).set("/g", "late");
  const auto written = wait_for<std::vector<transaction_result>>(
      world, [&](auto done) { first.zk->async_commit(late, std::move(done)); });
  EXPECT_EQ(code_of(written), errc::ownership_lost);
}

TEST_F(partitions, are_lost_before_another_member_gets_them) {
  auto& first = add();
  first.hangs = true;
  auto& kept = first.owned[11];
  world.lose_next_reply(*first.process);
  EXPECT_EQ(call([&](auto done) { kept.async_save_checkpoint("saved", std::move(done)); }), errc::ok);
  EXPECT_EQ(code_of(kept.set_checkpoint(std::string(4097, 'x'))), errc::too_large);
  first.process->cut();
  auto& second = add();
  EXPECT_TRUE(world.run_until([&] { return kept.at_risk().stop_requested(); }) && kept.held());
  EXPECT_TRUE(world.run_until([&] { return second.owned.contains(11); }));
  EXPECT_TRUE(kept.lost().stop_requested() && !kept.held());
  EXPECT_EQ(second.owned[11].checkpoint(), "saved");
  first.process->heal();
  world.run_for(5s);
  EXPECT_EQ(loads(), (std::vector{6, 6}));
}

TEST_F(partitions, move_whichever_request_of_the_planning_member_is_lost) {
  const auto& first = add();
  for (std::size_t skip = 0; skip < 16; ++skip) {
    skip % 2 == 0 ? world.lose_next_request(*first.process, skip / 2) : world.lose_next_reply(*first.process, skip / 2);
    auto& second = add();
    ASSERT_TRUE(world.run_until([&] { return second.owned.size() == 6; }, 3s)) << skip;
    drain(second);
    world.run_for(2s);
  }
}

TEST_F(partitions, survive_changes_by_hand) {
  auto& one = add();
  outsider.async_set("/g/epochs/0", "", any_version, {});
  outsider.async_set("/g/plan/b0", "owns=damaged", any_version, {});
  outsider.async_remove("/g/routes/b0", any_version, {});
  world.run_for(100ms);
  outsider.async_remove("/g/members/b0", any_version, {});
  world.run_for(3s);
  EXPECT_EQ(one.owned.size(), 12U);
  EXPECT_TRUE(status().settled());
}

TEST_F(partitions, of_a_deleted_group_are_not_created_again_by_a_running_member) {
  add();
  outsider.async_remove("/g/config", any_version, {});
  outsider.async_remove("/g/members/b0", any_version, {});
  outsider.async_remove("/g/members", any_version, {});
  world.run_for(3s);
  EXPECT_FALSE(world.find("/g/config").has_value());
  EXPECT_NE(std::count(seen->problems.begin(), seen->problems.end(), errc::data_inconsistency), 0);
  add({.initial_count = 14});
  world.run_for(1s);
  EXPECT_EQ(loads(), (std::vector{7, 7}));
}

TEST_F(partitions, of_a_recreated_group_are_not_released_by_a_member_of_the_deleted_one) {
  count = 1;
  auto& old = add();
  old.hangs = true;
  old.process->pause();
  delete_group();
  auto& next = add();
  next.hangs = true;
  const auto token = next.owned[0].fencing_token();
  old.process->resume();
  world.run_for(3s);
  EXPECT_FALSE(old.owned[0].held());
  EXPECT_EQ(commit(transaction().only_while(old.owned[0]).set("/g", "late")), errc::ownership_lost);
  old.owned.clear();
  world.run_for(1s);
  EXPECT_EQ(czxid_of("/g/owners/0"), token);
  EXPECT_EQ(loads(), (std::vector{0, 1}));
  drain(old);
}

TEST_F(partitions, of_a_recreated_group_keep_the_znodes_of_a_new_member_with_the_same_id) {
  auto& old = add({.id = "a"});
  old.process->pause();
  delete_group();
  add({.id = "a"});
  const auto before = std::pair(world.find("/g/routes/a").value().stat, world.find("/g/members/a").value().stat);
  old.owned.clear();
  old.group.reset();
  old.process->resume();
  world.run_for(3s);
  EXPECT_EQ(std::pair(world.find("/g/routes/a").value().stat, world.find("/g/members/a").value().stat), before);
  EXPECT_EQ(world.nodes("/g/owners/").size(), 12U + 1) << "the claims and the guard of the new member";
}

TEST_F(partitions, are_lost_with_the_guard_and_claimed_again) {
  auto& one = add();
  const auto token = one.owned[0].fencing_token();
  EXPECT_EQ(commit(transaction().remove(world.nodes("/g/owners/_guard_").at(0))), errc::ok);
  world.run_for(4s);
  EXPECT_EQ(loads(), std::vector{12});
  EXPECT_GT(one.owned[0].fencing_token(), token);
}

TEST_F(partitions, that_were_lost_stay_fenced_after_a_restore_of_their_epoch_and_guard) {
  count = 1;
  auto& old = add();
  old.hangs = true;
  const auto guard = world.nodes("/g/owners/_guard_").at(0);
  const auto backup = world.take_snapshot();
  old.process->cut();
  auto& next = add();
  ASSERT_TRUE(world.run_until([&] { return next.owned[0].held(); }));
  world.restore_snapshot(backup);
  outsider = world.add_process().connect().value();
  ASSERT_EQ(commit(transaction().check(guard, any_version)), errc::ok);
  EXPECT_EQ(commit(transaction().only_while(old.owned[0]).set("/g", "late")), errc::ownership_lost);
}

TEST_F(partitions, have_one_owner_after_a_restore_that_undoes_their_moves) {
  add();
  add();
  EXPECT_EQ(call([&](auto done) { admin.async_drain("b1", std::move(done)); }), errc::ok);
  EXPECT_TRUE(status().settled());
  const auto backup = world.take_snapshot();
  EXPECT_EQ(call([&](auto done) { admin.async_undrain("b1", std::move(done)); }), errc::ok);
  EXPECT_TRUE(status().settled());
  EXPECT_EQ(loads(), (std::vector{6, 6}));
  world.restore_snapshot(backup);
  world.run_for(5s);
  EXPECT_EQ(loads(), (std::vector{12, 0}));
  EXPECT_EQ(call([&](auto done) { admin.async_undrain("b1", std::move(done)); }), errc::ok);
  EXPECT_TRUE(status().settled());
  EXPECT_EQ(loads(), (std::vector{6, 6}));
}

TEST_F(partitions, whose_claims_a_restore_has_undone_are_lost) {
  auto& one = add();
  one.owned.erase(0);
  ASSERT_TRUE(world.run_until([&] { return !world.find("/g/owners/0"); }));
  const auto backup = world.take_snapshot();
  ASSERT_TRUE(world.run_until([&] { return one.owned[0].held(); }));
  world.restore_snapshot(backup);
  world.run_for(3s);
  EXPECT_EQ(one.owned[0].fencing_token(), czxid_of("/g/owners/0"));
}

TEST_F(partitions, that_are_claimed_again_have_their_earlier_claims_in_their_epochs) {
  const auto history = [&] { return recipes::partitions::parse_claim_history(world.find("/g/epochs/0")->data); };
  count = 1;
  auto& one = add();
  EXPECT_EQ(history().claims, 0);
  std::vector<std::int64_t> times;
  for (int claims = 1; claims <= 5; ++claims) {
    times.push_back(world.find("/g/owners/0")->stat.ctime);
    if (times.size() > 3) times.erase(times.begin());
    one.owned.erase(0);
    ASSERT_TRUE(world.run_until([&] { return !world.find("/g/owners/0"); }));
    EXPECT_EQ(history().claims, claims);
    ASSERT_TRUE(world.run_until([&] { return one.owned[0].held(); }));
    EXPECT_EQ(history().claims, claims);
    EXPECT_EQ(history().times_ms, times);
  }
  // A partition that has moved away and returns starts again.
  add();
  EXPECT_EQ(call([&](auto done) { admin.async_drain("b0", std::move(done)); }), errc::ok);
  world.run_for(1s);
  EXPECT_EQ(call([&](auto done) { admin.async_undrain("b0", std::move(done)); }), errc::ok);
  drain(brokers.back());
  ASSERT_TRUE(world.run_until([&] { return one.owned[0].held(); }));
  EXPECT_EQ(history().claims, 0);
}

TEST_F(partitions, are_fenced_while_their_epochs_pass_through_minus_one) {
  auto& one = add();
  one.owned.erase(0);
  ASSERT_TRUE(world.run_until([&] { return !world.find("/g/owners/0"); }));
  ASSERT_TRUE(world.set_version("/g/epochs/0", -2));
  ASSERT_TRUE(world.run_until([&] { return one.owned[0].held(); }));
  transaction late;
  late.only_while(one.owned[0]).set("/g", "late");
  one.owned.erase(0);
  ASSERT_TRUE(world.run_until([&] { return !world.find("/g/owners/0"); }));
  EXPECT_EQ(commit(late), errc::ownership_lost) << "the member's guard still exists, so only the epoch can reject it";
  drain(one);
  EXPECT_EQ(commit(late), errc::ownership_lost);
}

const acl_list private_acl = {{perms::all, "digest", digest_id("other", "secret")}};

TEST_F(partitions, of_an_open_group_are_refused_to_a_member_with_a_private_acl) {
  add();
  EXPECT_TRUE(refusal({.acl = private_acl}, errc::invalid_argument).starts_with("the group is open"));
  EXPECT_EQ(world.nodes("/g/members/").size(), 1U);
}

TEST_F(partitions, of_a_group_that_was_created_open_go_to_members_that_all_have_another_acl) {
  drain(add());
  const acl_list by_address = {{perms::all, "ip", "0.0.0.0/0"}};
  EXPECT_EQ(code_of(*add({.acl = by_address}).joined), errc::ok);
  EXPECT_EQ(code_of(*add({.acl = by_address}).joined), errc::ok);
  EXPECT_EQ(loads(), (std::vector{0, 6, 6}));
}

TEST_F(partitions, are_planned_again_if_a_former_planner_has_left_inaccessible_plans) {
  for (const auto& acl : {private_acl, read_acl()}) {
    auto& former = add({.id = "a"});
    set_acl("/g/plan/a", acl);
    former.process->crash();
    world.run_for(6s);
    auto& next = add({.id = "a", .weight = 2});
    world.run_for(2s);
    EXPECT_EQ(next.owned.size(), 12U);
    drain(next);
  }
}

TEST_F(partitions, with_an_inaccessible_znode_are_reported_and_do_not_hold_up_the_others) {
  drain(add());
  set_acl("/g/epochs/1", private_acl);
  set_acl("/g/epochs/2", read_acl());
  set_acl("/g/checkpoints/3", private_acl);
  auto& one = add();
  world.run_for(12s);
  EXPECT_EQ(one.owned.size(), 9U);
  EXPECT_EQ(seen->problems, std::vector(3, errc::no_auth));
  EXPECT_EQ(commit(transaction().remove("/g/epochs/1").remove("/g/epochs/2").remove("/g/checkpoints/3")), errc::ok);
  world.run_for(6s);
  EXPECT_EQ(one.owned.size(), 12U);
}

TEST_F(partitions, of_a_deleted_group_do_not_keep_a_member_from_leaving) {
  auto& one = add();
  outsider.async_remove("/g/config", any_version, {});
  world.run_for(1s);
  EXPECT_EQ(call([&](auto done) { one.group->async_drain(std::move(done), {.timeout = 2s}); }), errc::ok);
  EXPECT_FALSE(world.find("/g/members/b0").has_value() || world.find("/g/owners/0").has_value());
}

TEST_F(partitions, are_released_after_the_drain_timeout_if_the_planner_is_dead) {
  auto& planner = add();
  auto& drains = add({.drain_timeout = 1500ms});
  auto& restarts = add({.drain_timeout = 1s});
  add();
  planner.process->crash();
  const auto token = drains.owned.begin()->second.fencing_token();
  const auto checkpoint = "/g/checkpoints/" + std::to_string(drains.owned.begin()->first);
  std::optional<errc> reserved;
  restarts.group->async_leave_for_restart(1min, [&](const result<void>& how) { reserved = code_of(how); });
  const auto began = world.now();
  drain(drains);
  EXPECT_GE(world.now() - began, 1500ms);
  EXPECT_LT(world.now() - began, 1700ms);
  EXPECT_EQ(world.find(checkpoint).value().data, "by " + std::to_string(token));
  EXPECT_EQ(reserved, errc::ownership_lost);
  EXPECT_EQ(std::count(seen->problems.begin(), seen->problems.end(), errc::timed_out), 2);
  world.run_for(6s);
  EXPECT_EQ(brokers.back().owned.size(), 12U);
}

TEST_F(partitions, stay_reserved_although_the_drain_timeout_is_zero) {
  auto& planner = add();
  auto& one = add({.drain_timeout = 0s});
  planner.process->pause();  // A faster planner would read the request even if the member did not wait.
  std::optional<errc> reserved;
  one.group->async_leave_for_restart(1min, [&](const result<void>& how) { reserved = code_of(how); });
  world.run_for(500ms);
  planner.process->resume();
  world.run_for(6s);
  EXPECT_EQ(reserved, errc::ok);
  EXPECT_EQ(loads(), (std::vector{6, 0}));
}

TEST_F(partitions, stay_reserved_although_a_reconnect_delays_the_planners_answer) {
  auto& planner = add();
  auto& one = add({.drain_timeout = 1s});
  planner.process->pause();
  std::optional<errc> reserved;
  one.group->async_leave_for_restart(1min, [&](const result<void>& how) { reserved = code_of(how); });
  world.run_for(700ms);
  world.drop_connections(*one.process);
  world.run_for(500ms);
  planner.process->resume();
  EXPECT_TRUE(world.run_until([&] { return reserved.has_value(); }));
  EXPECT_EQ(reserved, errc::ok);
}

TEST_F(partitions, whose_last_checkpoint_is_lost_in_an_outage_make_the_drain_fail) {
  auto& one = add();
  one.process->cut();
  EXPECT_EQ(call([&](auto done) { one.group->async_drain(std::move(done)); }), errc::ownership_lost);
  EXPECT_FALSE(world.find("/g/checkpoints/0").has_value());
  EXPECT_EQ(std::count(seen->problems.begin(), seen->problems.end(), errc::ownership_lost), count);
}

TEST_F(partitions, whose_last_checkpoint_is_forbidden_make_the_drain_fail) {
  auto& one = add();
  outsider.async_set_acl("/g/checkpoints", read_acl(), any_version, {});
  world.run_for(100ms);
  EXPECT_EQ(call([&](auto done) { one.group->async_drain(std::move(done)); }), errc::no_auth);
  EXPECT_FALSE(world.find("/g/members/b0").has_value());
}

TEST_F(partitions, store_their_durable_checkpoints_in_time_and_in_one_transaction) {
  auto& one = add();
  for (auto& [number, owned] : one.owned) {
    for (const char* position : {"1", "2"}) EXPECT_TRUE(owned.set_checkpoint(position, 5s));
    world.run_for(100ms);
  }
  EXPECT_TRUE(one.owned[0].set_checkpoint("not flushed yet"));
  world.run_for(3s);
  EXPECT_FALSE(world.find("/g/checkpoints/0"));
  world.run_for(1s);
  for (const auto& [number, owned] : one.owned) {
    const auto path = "/g/checkpoints/" + std::to_string(number);
    EXPECT_EQ(world.find(path).value_or(node()).data, "2");
    EXPECT_EQ(czxid_of(path), czxid_of("/g/checkpoints/0"));
  }
  world.run_for(1min);
  EXPECT_EQ(world.find("/g/checkpoints/0").value_or(node()).stat.version, 0);
  one.owned.erase(0);
  world.run_for(50ms);
  EXPECT_EQ(world.find("/g/checkpoints/0").value_or(node()).data, "not flushed yet");
  EXPECT_EQ(code_of(one.owned[1].set_checkpoint("3", -1s)), errc::invalid_argument);
}

TEST_F(partitions, store_a_durable_checkpoint_by_the_earliest_time_and_never_over_a_later_save) {
  auto& owned = add().owned[0];
  const auto stored = [this] { return world.find("/g/checkpoints/0").value_or(node()).data; };
  EXPECT_TRUE(owned.set_checkpoint("1", 1min));
  EXPECT_TRUE(owned.set_checkpoint("2", 1s));
  world.run_for(1100ms);
  EXPECT_EQ(stored(), "2");
  EXPECT_TRUE(owned.set_checkpoint("3", 1s));
  owned.async_save_checkpoint("4", {});
  world.run_for(2min);
  EXPECT_EQ(stored(), "4");
  owned.async_save_checkpoint("5", {});
  EXPECT_TRUE(owned.set_checkpoint("6", 0s));
  world.run_for(100ms);
  EXPECT_EQ(stored(), "6");
}

TEST_F(partitions, store_durable_checkpoints_in_a_new_session_and_report_only_the_lost_ones) {
  auto& one = add();
  one.hangs = true;
  EXPECT_TRUE(one.owned[0].set_checkpoint("stored", 1s));
  world.run_for(2s);
  EXPECT_TRUE(one.owned[1].set_checkpoint("lost", 1min));
  const auto token = one.owned[0].fencing_token();
  one.process->cut();
  world.run_for(10s);
  one.process->heal();
  ASSERT_TRUE(world.run_until([&] { return one.owned[0].fencing_token() != token; }));
  EXPECT_EQ(std::count(seen->problems.begin(), seen->problems.end(), errc::ownership_lost), 1);
  EXPECT_EQ(one.owned[0].checkpoint(), "stored");
  EXPECT_TRUE(one.owned[0].set_checkpoint("again", 2min));
  world.run_for(2min + 1s);
  EXPECT_EQ(world.find("/g/checkpoints/0").value_or(node()).data, "again");
}

TEST_F(partitions, are_not_settled_until_the_planner_has_acted_on_a_change) {
  auto& planner = add();
  const auto expect_delay = [&](auto change) {
    EXPECT_TRUE(status().settled());
    planner.process->pause();
    EXPECT_EQ(call(change), errc::ok);
    EXPECT_FALSE(status().settled());
    planner.process->resume();
    EXPECT_TRUE(status().settled());
  };
  EXPECT_EQ(call([&](auto done) { admin.async_pause(std::move(done)); }), errc::ok);
  add();
  expect_delay([&](auto done) { admin.async_resume(std::move(done)); });
  expect_delay([&](auto done) { admin.async_drain("b1", std::move(done)); });
  expect_delay([&](auto done) { admin.async_undrain("b1", std::move(done)); });
}

TEST_F(partitions, are_not_settled_once_their_owner_has_begun_to_restart) {
  auto& slow = add();
  slow.hangs = true;
  slow.group->async_leave_for_restart(1min, [](const result<void>&) {});
  const auto leaving = status();
  EXPECT_EQ(leaving.partitions.at(0).owner, "b0");
  EXPECT_TRUE(leaving.members.at(0).restarting);
  EXPECT_FALSE(leaving.settled());
}

TEST_F(partitions, are_not_settled_while_a_paused_planner_overlooks_a_member) {
  auto& planner = add();
  planner.process->pause();
  add();
  const auto waiting = status();
  EXPECT_FALSE(waiting.settled() || waiting.members.at(1).planned);
  planner.process->resume();
  EXPECT_TRUE(status().settled());
  for (auto& one : brokers) drain(one);
  EXPECT_TRUE(status().members.empty());
  EXPECT_TRUE(seen->problems.empty());
}

TEST_F(partitions, follow_the_administrator_and_are_shown_to_observers) {
  partition_observer routes(outsider, "/g");
  EXPECT_EQ(call([&](auto done) { routes.async_start(std::move(done)); }), errc::ok);
  EXPECT_EQ(routes.snapshot()->problem.value_or(error(errc::ok)).code(), errc::no_node);
  EXPECT_EQ(call([&](auto done) { admin.async_pause(std::move(done)); }), errc::no_node);
  add({.address = "host:1"});
  EXPECT_EQ(call([&](auto done) { admin.async_pause(std::move(done)); }), errc::ok);
  add();
  EXPECT_EQ(loads(), (std::vector{12, 0}));
  EXPECT_EQ(routes.snapshot().get()->owner_of(3)->address, "host:1");
  EXPECT_EQ(call([&](auto done) { admin.async_grow(14, std::move(done)); }), errc::ok);
  EXPECT_EQ(call([&](auto done) { admin.async_grow(13, std::move(done)); }), errc::invalid_argument);
  EXPECT_TRUE(status().paused);
  EXPECT_EQ(loads(), (std::vector{12, 2}));
  EXPECT_EQ(call([&](auto done) { admin.async_drain("nobody", std::move(done)); }), errc::no_node);
  EXPECT_EQ(call([&](auto done) { admin.async_drain("b0", std::move(done)); }), errc::ok);
  EXPECT_TRUE(status().find("b0")->draining);
  EXPECT_EQ(routes.snapshot().get()->owner_of(3)->id, "b1");
  EXPECT_EQ(call([&](auto done) { admin.async_undrain("b0", std::move(done)); }), errc::ok);
  EXPECT_EQ(call([&](auto done) { admin.async_resume(std::move(done)); }), errc::ok);
  EXPECT_TRUE(status().settled());
  EXPECT_EQ(loads(), (std::vector{7, 7}));
}

TEST_F(partitions, are_claimed_again_after_a_release_and_freed_by_the_destructor) {
  auto& one = add();
  one.owned.erase(3);
  EXPECT_TRUE(world.run_until([&] { return one.owned[3].held(); }, 200ms));
  one.group.reset();
  world.run_for(100ms);
  EXPECT_TRUE(one.owned[3].revoked() && one.owned[3].held());
  one.owned.clear();
  world.run_for(100ms);
  for (const auto* prefix : {"/g/owners/", "/g/members/", "/g/routes/", "/g/planner/"}) {
    EXPECT_TRUE(world.nodes(prefix).empty()) << prefix;
  }
}

TEST_F(partitions, bad_members_are_refused_with_a_reason) {
  count = 0;
  refusal({}, errc::no_node);
  add({.id = "a", .initial_count = 12});
  EXPECT_EQ(refusal({.initial_count = 13}, errc::invalid_argument),
            "count is 13, but the group has 12; use the group's value, or grow the group first");
  EXPECT_TRUE(refusal({.standbys = 1, .initial_count = 12}, errc::invalid_argument).starts_with("standbys is 1"));
  EXPECT_TRUE(refusal({.id = "a"}, errc::node_exists).starts_with("another member has the ID \"a\""));
  EXPECT_EQ(refusal({.initial_count = 20'001}, errc::invalid_argument),
            "initial_count is 20001, but must be between 0 and 20000");
  using options = partition_group_options;
  for (const auto& bad :
       {options{.id = "a/b"}, options{.id = std::string(129, 'x')}, options{.weight = 0}, options{.zone = "a\nb"},
        options{.address = std::string(1025, 'x')}, options{.drain_timeout = -1s}, options{.crash_grace = 25h}}) {
    refusal(bad, errc::invalid_argument);
  }
  refusal({.path = "g"}, errc::invalid_path);
  EXPECT_TRUE(
      refusal({.path = "/g/members", .initial_count = 1}, errc::invalid_argument).starts_with("the path is used"));
  for (const auto* path : {"/team", "/team/members", "/team/members/alice"}) outsider.async_create(path, "", {}, {});
  world.run_for(100ms);
  EXPECT_TRUE(refusal({.path = "/team", .initial_count = 1}, errc::invalid_argument).starts_with("the path is used"));
  EXPECT_FALSE(world.find("/team/owners").has_value());
  EXPECT_EQ(call([&](auto done) { brokers.back().group->async_drain(std::move(done)); }), errc::invalid_state);
  refusal({.path = "/secret", .acl = read_acl(), .initial_count = 1}, errc::no_auth);
  EXPECT_EQ(assignments, 12);
  EXPECT_EQ(add().owned.size(), 6U);
  for (int i = 2; i < partition_limits::members; ++i)
    outsider.async_create("/g/members/" + std::to_string(i), "draining=1", {}, {});
  world.run_for(100ms);
  refusal({}, errc::too_large);
}

}  // namespace
}  // namespace zkr::testing::partition_sim_test

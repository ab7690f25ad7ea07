#include <gtest/gtest.h>

#include "sim/late_write.hpp"
#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/idempotent.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// Each measure of "Late copies" in docs/design/settled.md. The copies come from an observer behind a follower, so they cause no
// reconnect that could repair the damage by chance.
namespace zkr::testing::late_writes_test {
namespace {

using namespace std::chrono_literals;

struct late_copy : ::testing::Test {
  static constexpr duration timeout = 4s;
  using results = std::vector<transaction_result>;

  ~late_copy() override {
    zk.close();
    other.close();
    world.run_for(5s);
  }

  template <typename T, typename Start>
  result<T> await(Start start) {
    return wait_for<T>(world, start);
  }
  void hold(held_write_options which = {}) { late.emplace(world, process, zk, std::move(which)); }
  /// Cancels the call that has the token of `stop` as soon as its write is held.
  void cancel_when_held() {
    ASSERT_TRUE(late->wait_until_held());
    stop.request_stop();
  }
  /// Returns when the client has had the time to delete a stray.
  void deliver() {
    world.run_for(3 * timeout);
    late->deliver();
    world.run_for(timeout + 1s);
  }
  void others_commit(const transaction& writes) {
    ASSERT_TRUE(await<results>([&](auto done) { other.async_commit(writes, std::move(done)); }));
  }
  result<results> commit_once(const transaction& writes) {
    return await<results>([&](auto done) { async_idempotent_commit(zk, writes, {}, std::move(done)); });
  }
  result<claimed_task> take(work_queue& from) {
    return await<claimed_task>([&](auto done) { from.async_take(std::move(done), {.timeout = 20s}); });
  }
  [[nodiscard]] std::string data_of(std::string_view path) const { return world.find(path).value_or(node{}).data; }

  simulation world{patient_ensemble_with_observer()};
  simulation::process& process = world.add_process();
  client zk = process.connect({.session_timeout = timeout}).value();
  client other = connect_to_voters();
  std::optional<late_write> late;
  std::stop_source stop;
  const call_options until_stop{.stop = stop.get_token()};

 private:
  client connect_to_voters() {
    auto& host = world.add_process();
    host.use_servers({0, 1, 2});
    return host.connect().value();
  }
};

TEST_F(late_copy, of_a_contender_is_deleted_and_the_holder_keeps_its_lock) {
  others_commit(transaction().create("/lock"));
  hold();
  const auto held =
      await<held_lock>([&](auto done) { mutex(zk, {.path = "/lock"}).async_acquire(std::move(done)); }).value();
  deliver();
  EXPECT_EQ(world.find("/lock")->stat.cversion, 3);
  EXPECT_EQ(world.nodes("/lock/"), std::vector{std::string(held.path())});
  EXPECT_TRUE(held.held());
}

TEST_F(late_copy, of_a_cancelled_contender_is_deleted) {
  others_commit(transaction().create("/lock"));
  hold();
  mutex(zk, {.path = "/lock"}).async_acquire({}, until_stop);
  cancel_when_held();
  deliver();
  EXPECT_EQ(world.find("/lock")->stat.cversion, 2);
}

TEST_F(late_copy, of_a_cancelled_claim_fails) {
  others_commit(transaction().create("/epoch", "7"));
  hold();
  claim_election(zk, {.path = "/leader", .epoch_path = "/epoch"}).async_campaign({}, until_stop);
  cancel_when_held();
  deliver();
  EXPECT_EQ(data_of("/epoch"), "7");
}

TEST_F(late_copy, of_a_claim_is_no_stray_if_its_campaign_finds_it_after_another_read_has_missed_it) {
  others_commit(transaction().create("/epoch", "7"));
  claim_election election(zk, {.path = "/leader", .epoch_path = "/epoch"});
  const auto campaign = [&](auto done) { election.async_campaign(std::move(done)); };
  ASSERT_TRUE(await<leadership>(campaign));  // From now on, the search for strays reads the path after each reconnect.
  world.run_for(1s);
  hold({.release_after = 0});
  const auto term = await<leadership>(campaign).value();
  world.run_for(3 * timeout);
  EXPECT_TRUE(term.held());
  EXPECT_EQ(data_of("/epoch"), "9");
}

TEST_F(late_copy, of_a_checkpoint_does_not_replace_a_newer_one) {
  partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 1});
  partition own;
  group.async_join({.on_assigned = [&](partition given) { own = std::move(given); }}, {});
  ASSERT_TRUE(world.run_until([&] { return own.held(); }));
  hold({.containing = "second"});
  for (const auto* data : {"first", "second", "third"})
    ASSERT_TRUE(await<void>([&](auto done) { own.async_save_checkpoint(data, std::move(done)); }));
  deliver();
  EXPECT_EQ(data_of("/g/checkpoints/0"), "third");
  EXPECT_TRUE(own.held());
}

struct late_copy_of_an_operator : late_copy {
  late_copy_of_an_operator() {
    group.async_join({.on_assigned = [this](partition given) { own = std::move(given); }}, {});
    EXPECT_TRUE(world.run_until([this] { return own.held(); }));
  }
  result<void> drain() {
    return await<void>([&](auto done) { admin.async_drain("a", std::move(done)); });
  }
  result<void> undrain() {
    return await<void>([&](auto done) { admin.async_undrain("a", std::move(done)); });
  }

  partition own;
  partition_group group{other, {.path = "/g", .id = "a", .initial_count = 1}};
  partition_admin admin{zk, "/g"};
};

TEST_F(late_copy_of_an_operator, does_not_drain_a_member_again) {
  hold({.containing = "/g/drained/a"});
  ASSERT_TRUE(drain());
  ASSERT_TRUE(undrain());
  deliver();
  EXPECT_FALSE(world.find("/g/drained/a"));
}

TEST_F(late_copy_of_an_operator, does_not_undo_a_later_drain) {
  ASSERT_TRUE(drain());
  hold({.containing = "/g/drained/a"});
  ASSERT_TRUE(undrain());
  ASSERT_TRUE(drain());
  deliver();
  EXPECT_TRUE(world.find("/g/drained/a"));
}

TEST_F(late_copy_of_an_operator, does_not_undo_the_call_of_another_operator_that_changes_nothing) {
  hold({.containing = "/g/drained/a"});
  admin.async_drain("a", {}, until_stop);
  ASSERT_TRUE(late->wait_until_held());
  process.cut();
  ASSERT_TRUE(await<void>([&](auto done) { partition_admin(other, "/g").async_undrain("a", std::move(done)); }));
  late->deliver();
  EXPECT_FALSE(world.find("/g/drained/a"));
}

// A cancelled call has no retry, and the later call may only check the version of `config`. Neither stops the copy by its own write.
TEST_F(late_copy_of_an_operator, does_not_undo_the_call_of_an_operator_that_may_not_write_the_configuration) {
  const acl_list ann_writes{{perms::all, "digest", digest_id("ann:secret")}, read_acl().front()};
  ASSERT_TRUE(
      await<void>([&](auto done) { other.async_set_acl("/g/config", ann_writes, any_version, std::move(done)); }));
  auto& host = world.add_process();
  const auto ann = host.connect({.auth = {{"digest", "ann:secret"}}, .default_acl = open_acl()}).value();
  late.emplace(world, host, ann, held_write_options{.containing = "/g/drained/a"});
  partition_admin(ann, "/g").async_drain("a", {}, until_stop);
  cancel_when_held();
  world.run_for(timeout);
  ASSERT_TRUE(undrain());
  deliver();
  EXPECT_FALSE(world.find("/g/drained/a"));
}

TEST_F(late_copy_of_an_operator, does_not_fail_a_call_that_may_not_write_the_configuration) {
  ASSERT_TRUE(
      await<void>([&](auto done) { other.async_set_acl("/g/config", read_acl(), any_version, std::move(done)); }));
  hold({.containing = "/g/drained/a"});
  EXPECT_TRUE(drain());
  EXPECT_TRUE(drain());
  EXPECT_TRUE(world.find("/g/drained/a"));
}

TEST_F(late_copy, of_an_addition_counts_once_if_it_beats_the_retry) {
  counter hits(zk, {.path = "/hits"});
  const auto add = [&](auto done) { hits.async_add(1, std::move(done)); };
  ASSERT_TRUE(await<std::int64_t>(add));
  hold({.release_after = 0});
  EXPECT_EQ(await<std::int64_t>(add).value(), 2);
}

TEST_F(late_copy, of_a_notification_fails_after_its_publisher_is_gone) {
  const auto publish = [&](auto done) {
    change_notifications(zk, {.path = "/changes"}).async_publish("news", {}, std::move(done));
  };
  ASSERT_TRUE(await<std::int64_t>(publish));
  hold({.containing = "news"});
  ASSERT_TRUE(await<std::int64_t>(publish));
  deliver();
  EXPECT_EQ(world.nodes("/changes/").size(), 2U);
}

// The name of this znode lacks the client's mark, so only create_once() knows that its prefix is unique.
TEST_F(late_copy, of_an_idle_workers_znode_is_deleted_and_the_worker_gets_the_next_task) {
  work_queue theirs(other, {.path = "/q"});
  const auto put = [&] { return await<std::int64_t>([&](auto done) { theirs.async_put("task", std::move(done)); }); };
  ASSERT_TRUE(put());
  auto first = take(theirs).value();
  ASSERT_TRUE(await<void>([&](auto done) { first.async_finish({}, std::move(done)); }));
  world.run_for(30s);
  hold({.containing = "/q/idle/"});
  work_queue ours(zk, {.path = "/q"});
  std::optional<result<claimed_task>> got;
  ours.async_take([&](result<claimed_task> task) { got.emplace(std::move(task)); }, until_stop);
  deliver();
  EXPECT_EQ(world.nodes("/q/idle/").size(), 1U);
  ASSERT_TRUE(put());
  ASSERT_TRUE(world.run_until([&] { return got.has_value(); }));
  EXPECT_TRUE(*got);
}

TEST_F(late_copy, of_a_cancelled_take_leaves_the_task_to_others) {
  work_queue ours(zk, {.path = "/q"});
  work_queue theirs(other, {.path = "/q"});
  ASSERT_TRUE(await<std::int64_t>([&](auto done) { theirs.async_put("task", std::move(done)); }));
  hold({.containing = "/q/taken/"});
  ours.async_take({}, until_stop);
  cancel_when_held();
  deliver();
  EXPECT_TRUE(take(theirs));
}

TEST_F(late_copy, of_a_finish_counts_if_it_beats_the_retry) {
  work_queue queue(zk, {.path = "/q"});
  ASSERT_TRUE(await<std::int64_t>([&](auto done) { queue.async_put("task", std::move(done)); }));
  auto task = take(queue).value();
  hold({.containing = "/result", .release_after = 0});
  EXPECT_TRUE(await<void>([&](auto done) { task.async_finish(transaction().create("/result"), std::move(done)); }));
}

TEST_F(late_copy, of_a_brokers_deletion_spares_a_successor_without_generations) {
  auto own =
      await<registration>([&](auto done) {
        broker_registry(zk).async_register_broker(1, {.endpoints = {{.host = "a", .port = 9092}}}, std::move(done));
      }).value();
  hold();
  ASSERT_TRUE(await<void>([&](auto done) { own.async_remove(std::move(done)); }));
  others_commit(transaction().create("/brokers/ids/1", "successor"));
  deliver();
  EXPECT_EQ(data_of("/brokers/ids/1"), "successor");
}

TEST_F(late_copy, of_a_cancelled_registration_is_deleted) {
  hold();
  persistent_node(zk, {.path = "/member"}).async_start({}, until_stop);
  cancel_when_held();
  deliver();
  EXPECT_FALSE(world.find("/member"));
}

TEST_F(late_copy, of_a_registration_is_deleted_if_it_follows_a_deletion_whose_reply_was_lost) {
  hold();
  auto own = await<registration>([&](auto done) {
               persistent_node(zk, {.path = "/member"}).async_start(std::move(done));
             }).value();
  world.drop_replies(process, true);
  own = {};
  ASSERT_TRUE(world.run_until([&] { return !world.find("/member"); }));
  late->deliver();
  ASSERT_TRUE(world.find("/member"));
  world.drop_replies(process, false);
  world.drop_connections(process);
  world.run_for(2 * timeout);
  EXPECT_FALSE(world.find("/member"));
}

TEST_F(late_copy, of_a_barriers_member_is_deleted_if_it_follows_a_deletion_whose_reply_was_lost) {
  others_commit(transaction().create("/barrier"));
  hold();
  double_barrier round(zk, {.path = "/barrier", .member_count = 1, .id = "a"});
  auto member = await<barrier_member>([&](auto done) { round.async_enter(std::move(done)); }).value();
  const auto own = member.path();
  world.drop_replies(process, true);
  member = {};
  ASSERT_TRUE(world.run_until([&] { return !world.find(own); }));
  late->deliver();
  ASSERT_TRUE(world.find(own));
  world.drop_replies(process, false);
  world.drop_connections(process);
  world.run_for(2 * timeout);
  EXPECT_FALSE(world.find(own));
}

TEST_F(late_copy, of_a_registrations_data_fails_after_a_change_back) {
  auto own = await<registration>([&](auto done) {
               persistent_node(zk, {.path = "/member", .data = "up"}).async_start(std::move(done));
             }).value();
  hold();
  own.async_set_data("down", {});
  ASSERT_TRUE(late->wait_until_held());
  own.async_set_data("up", {});
  deliver();
  EXPECT_EQ(data_of("/member"), "up");
}

struct late_copy_of_a_member : late_copy {
  registration join(std::string data, acl_list acl = {}) {
    persistent_node member(zk, {.path = "/member", .data = std::move(data), .acl = std::move(acl)});
    return await<registration>([&](auto done) { member.async_start(std::move(done)); }).value();
  }
  void store(registration& own, const std::string& data) {
    ASSERT_TRUE(await<void>([&](auto done) { own.async_set_data(data, std::move(done)); }));
  }
  void leave(registration own) {
    ASSERT_TRUE(await<void>([&](auto done) { own.async_remove(std::move(done)); }));
    own = {};
    world.run_for(1s);
  }
  /// Leaves a held write of "old" that expects this version, and no registration.
  void lose_store_at(int version) {
    auto own = join("first");
    for (int i = 0; i < version; ++i) store(own, "first " + std::to_string(i));
    hold({.containing = "old"});
    store(own, "old");
    leave(std::move(own));
  }
};

TEST_F(late_copy_of_a_member, spares_the_data_with_which_it_joins_again) {
  lose_store_at(0);
  const auto own = join("new");
  late->deliver();
  EXPECT_EQ(data_of("/member"), "new");
  EXPECT_EQ(own.status().czxid, world.find("/member")->stat.czxid);
}

TEST_F(late_copy_of_a_member, spares_the_data_that_it_stores_after_joining_again) {
  lose_store_at(2);
  auto own = join("new");
  for (const auto* data : {"newer", "newest"}) store(own, data);
  late->deliver();
  EXPECT_EQ(data_of("/member"), "newest");
  store(own, "last");
  EXPECT_EQ(data_of("/member"), "last");
}

TEST_F(late_copy_of_a_member, spares_the_znode_that_it_recreates_after_a_deletion) {
  auto own = join("first");
  hold({.containing = "old"});
  for (const auto* data : {"old", "new"}) store(own, data);
  others_commit(transaction().remove("/member"));
  deliver();
  EXPECT_EQ(data_of("/member"), "new");
}

TEST_F(late_copy_of_a_member, spares_an_operators_edit_which_stays) {
  lose_store_at(1);
  const auto own = join("new");
  others_commit(transaction().set("/member", "edited"));
  deliver();
  EXPECT_EQ(data_of("/member"), "edited");
}

// An operator may well put back the data that the member had before.
TEST_F(late_copy_of_a_member, is_not_confused_with_an_edit_that_has_the_same_data) {
  lose_store_at(1);
  const auto own = join("new");
  for (const auto* data : {"edited", "old"}) others_commit(transaction().set("/member", data));
  deliver();
  EXPECT_EQ(data_of("/member"), "old");
}

TEST_F(late_copy_of_a_member, does_not_delete_the_znode_with_which_it_joins_again) {
  auto first = join("first");
  hold();
  leave(std::move(first));
  const auto own = join("new");
  const auto czxid = world.find("/member")->stat.czxid;
  deliver();
  EXPECT_EQ(own.status().czxid, czxid);
}

TEST_F(late_copy_of_a_member, does_not_keep_it_from_joining_again_with_a_znode_that_nobody_may_write) {
  auto first = join("first", read_acl());
  hold();
  leave(std::move(first));
  const auto own = join("new", read_acl());
  EXPECT_EQ(data_of("/member"), "new");
}

TEST_F(late_copy_of_a_member, does_not_keep_it_from_joining_again_with_large_data) {
  lose_store_at(0);
  const auto own = join(std::string(900'000, 'x'));
  late->deliver();
  EXPECT_EQ(data_of("/member").size(), 900'000U);
}

TEST_F(late_copy_of_a_member, costs_no_write_if_no_reply_was_lost) {
  auto first = join("first");
  first.async_set_data("old", {});
  leave(std::move(first));
  auto own = join("new");
  store(own, "newer");
  EXPECT_EQ(world.find("/member")->stat.version, 1);
}

TEST_F(late_copy, of_a_rejected_idempotent_commit_fails_even_if_its_condition_becomes_true) {
  hold({.containing = "/order"});
  const auto rejected = commit_once(transaction().check("/open").create("/order"));
  ASSERT_EQ(code_of(rejected), errc::no_node);
  EXPECT_EQ(rejected.error().outcome(), outcome::not_applied);
  process.cut();  // The client cannot delete its marker.
  others_commit(transaction().create("/open"));
  late->deliver();
  EXPECT_FALSE(world.find("/order"));
}

TEST_F(late_copy, of_an_idempotent_commit_counts_if_it_beats_the_retry) {
  hold({.containing = "/order", .release_after = 0});
  EXPECT_TRUE(commit_once(transaction().create("/order")));
}

}  // namespace
}  // namespace zkr::testing::late_writes_test

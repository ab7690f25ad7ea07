#include "beliefs/scenario.hpp"

// What the clients of different servers see of each other's znodes.
namespace zkr::testing::beliefs {
namespace {

using ::testing::ElementsAre;

struct znodes : scenario {
  void SetUp() override { ASSERT_EQ(reader.call(create(path)), errc::ok); }

  wire_session reader{role::follower};
  const std::string child = path + "/child";
};

TEST_F(znodes, a_read_after_a_transaction_shows_all_earlier_commits) {
  ensemble.stall(role::follower, direction::from_leader);
  ASSERT_EQ(witness.call(create(child)), errc::ok);
  EXPECT_EQ(reader.call(wire::exists_request{child}), errc::no_node);
  reader.send(check());
  reader.send(wire::exists_request{child});
  EXPECT_EQ(reader.receive(tick), errc::timed_out);
  resume();
  EXPECT_EQ(reader.receive(), errc::ok);
  EXPECT_EQ(reader.receive(), errc::ok);
}

TEST_F(znodes, a_server_rejects_a_client_that_has_seen_more) {
  ensemble.stall(role::follower, direction::from_leader);
  ASSERT_EQ(witness.call(create(child)), errc::ok);
  wire_session ahead(role::follower, witness, {.last_zxid = witness.zxid(), .awaits_reply = false});
  EXPECT_EQ(ahead.receive(), errc::connection_loss);
}

TEST_F(znodes, a_watch_event_comes_before_a_reply_that_shows_the_change) {
  ASSERT_EQ(reader.call(wire::exists_request{path, true}), errc::ok);
  ASSERT_EQ(witness.call(wire::remove_request{path}), errc::ok);
  EXPECT_EQ(reader.call(check(path)), errc::no_node);
  EXPECT_THAT(reader.events(), ElementsAre(wire::event_type::removed));
}

// The session reaches the follower before that stalls, because the leader's reply to a handshake would wait in the stall too.
TEST_F(znodes, a_lagging_follower_shows_the_change_of_a_watch_event_only_after_a_transaction) {
  wire_session watcher(role::other_follower);
  ASSERT_EQ(watcher.call(wire::exists_request{path, true}), errc::ok);
  wire_session moved(role::follower, watcher);
  ASSERT_EQ(moved.call(check()), errc::ok);
  ensemble.stall(role::follower, direction::from_leader);
  ASSERT_EQ(witness.call(wire::remove_request{path}), errc::ok);
  ASSERT_TRUE(watcher.await_event());
  EXPECT_EQ(moved.call(wire::exists_request{path}), errc::ok);
  EXPECT_GE(moved.zxid(), watcher.zxid()) << "the follower would accept a handshake with the zxid of the last reply";
  moved.send(check());
  moved.send(wire::exists_request{path});
  resume();
  EXPECT_EQ(moved.receive(), errc::ok);
  EXPECT_EQ(moved.receive(), errc::no_node);
}

TEST_F(znodes, a_reply_after_a_watch_event_has_the_zxid_of_the_change) {
  ASSERT_EQ(reader.call(wire::exists_request{path, true}), errc::ok);
  ASSERT_EQ(witness.call(wire::remove_request{path}), errc::ok);
  ASSERT_TRUE(reader.await_event());
  EXPECT_EQ(reader.call(wire::exists_request{unused_path()}), errc::no_node);
  EXPECT_GE(reader.zxid(), witness.zxid());
}

TEST_F(znodes, a_restored_watch_reports_a_deletion_and_a_replacement) {
  const auto replaced = unused_path();
  ASSERT_EQ(reader.call(create(replaced)), errc::ok);
  const wire::multi_request changes{{wire::remove_request{path}, wire::remove_request{replaced}, create(replaced)}};
  ASSERT_EQ(wire_session(role::other_follower).call(changes), errc::ok);
  wire_session moved(role::other_follower, reader);
  wire::set_watches_request watches;
  watches.relative_zxid = reader.zxid();
  watches.data = {path, replaced};
  EXPECT_EQ(moved.call(watches), errc::ok);
  EXPECT_THAT(moved.events(), ElementsAre(wire::event_type::removed, wire::event_type::data_changed));
}

TEST_F(znodes, sequence_numbers_and_zxids_grow_in_the_order_of_commits) {
  const auto contender = create(child, wire::create_flags::ephemeral_sequential);
  ensemble.stall(role::follower, direction::to_leader);
  reader.send(contender);
  ensemble.await_forwarded(role::follower, child);
  ASSERT_EQ(witness.call(contender), errc::ok);
  const auto first = witness.stat(child + "0000000000");
  ASSERT_EQ(witness.call(wire::remove_request{child + "0000000000"}), errc::ok);
  resume();
  ASSERT_EQ(reader.receive(), errc::ok);
  const auto second = reader.stat(child + "0000000001");
  EXPECT_EQ(second.ephemeral_owner, reader.id());
  EXPECT_GT(second.czxid, first.czxid);
}

TEST_F(znodes, a_transaction_is_applied_at_one_zxid_or_not_at_all) {
  EXPECT_EQ(reader.call(wire::multi_request{{create(child), wire::set_data_request{path, "", 1}}}), errc::bad_version);
  EXPECT_FALSE(exists(child));
  ASSERT_EQ(reader.call(wire::multi_request{{create(child), wire::set_data_request{path, "", 0}}}), errc::ok);
  const auto zxid = reader.zxid();
  EXPECT_EQ(reader.stat(child).czxid, zxid);
  EXPECT_EQ(reader.stat(path).mzxid, zxid);
  EXPECT_EQ(reader.stat(path).pzxid, zxid);
}

TEST_F(znodes, the_leader_decides_a_check_by_the_current_version_and_acl) {
  ensemble.stall(role::follower, direction::from_leader);
  ASSERT_EQ(witness.call(wire::set_data_request{path, "", 0}), errc::ok);
  reader.send(check(path, 0));
  reader.send(create(child));
  await_creation(child);
  auto unreadable = open_acl();
  unreadable.front().perms = perms::admin;
  ASSERT_EQ(witness.call(wire::set_acl_request{path, unreadable}), errc::ok);
  reader.send(check(path));
  resume();
  EXPECT_EQ(reader.receive(), errc::bad_version);
  EXPECT_EQ(reader.receive(), errc::ok);
  EXPECT_EQ(reader.receive(), errc::no_auth);
}

TEST_F(znodes, a_recreated_znode_repeats_its_version_but_has_lost_its_guard) {
  ASSERT_EQ(reader.call(create(child, wire::create_flags::ephemeral)), errc::ok);
  EXPECT_EQ(witness.call(wire::remove_request{path}), errc::not_empty);
  ASSERT_EQ(witness.call(wire::multi_request{{wire::remove_request{child}, wire::remove_request{path}, create(path)}}),
            errc::ok);
  EXPECT_EQ(reader.call(check(path, 0)), errc::ok);
  EXPECT_EQ(reader.call(check(child)), errc::no_node);
}

TEST_F(znodes, the_end_of_a_session_deletes_its_own_znodes_only) {
  const auto own = unused_path();
  const auto claim = create(child, wire::create_flags::ephemeral);
  ASSERT_EQ(reader.call(wire::multi_request{{claim, create(own, wire::create_flags::ephemeral)}}), errc::ok);
  ensemble.stall(role::follower, direction::from_leader);
  ASSERT_EQ(witness.call(wire::multi_request{{wire::remove_request{child}, claim}}), errc::ok);
  reader.send(wire::close_session_request{});
  await_deletion(own);
  EXPECT_TRUE(exists(child));
}

}  // namespace
}  // namespace zkr::testing::beliefs

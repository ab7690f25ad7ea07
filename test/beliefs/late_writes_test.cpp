#include "beliefs/scenario.hpp"
#include "wire/writer.hpp"

// When the write of a connection that its client has left can still be applied.
namespace zkr::testing::beliefs {
namespace {

struct late_writes : scenario {
  /// Starts a session whose write, which must name `path`, waits in a stalled server.
  wire_session held_in(role server, const wire::request& write) {
    wire_session one(server);
    ensemble.stall(server, direction::to_leader);
    one.send(write);
    ensemble.await_forwarded(server, path);
    return one;
  }

  /// Resumes the session, and finds after a write barrier that `path` does not exist.
  [[nodiscard]] wire_session move_on(role to, const wire_session& earlier) const {
    wire_session one(to, earlier);
    EXPECT_EQ(one.call(check()), errc::ok);
    EXPECT_EQ(one.call(wire::exists_request{path}), errc::no_node);
    return one;
  }

  void abandon_handshake(role at, const wire_session& earlier) {
    const wire_session abandoned(at, earlier, {.awaits_reply = false});
    std::string forwarded;  // The packet REVALIDATE has no zxid, and 12 bytes that begin with the session.
    wire::writer packet(forwarded);
    packet.int64(-1);
    packet.int32(12);
    packet.int64(earlier.id());
    ensemble.await_forwarded(at, forwarded);
  }
};

TEST_F(late_writes, a_write_is_rejected_while_another_server_owns_the_session) {
  auto old = held_in(role::follower, create(path));
  auto moved = move_on(role::other_follower, old);
  resume();
  EXPECT_EQ(old.receive(), errc::connection_loss);
  EXPECT_EQ(moved.call(check(path)), errc::no_node);
}

TEST_F(late_writes, an_abandoned_handshake_lets_a_write_pass_the_barrier) {
  for (int i = 0; i < most_attempts && !exists(path); ++i) {
    wire_session old(role::follower);
    wire_session busy(role::follower);
    ensemble.stall(role::follower, direction::to_leader);
    const wire::multi_request lengthy{std::vector<wire::multi_operation>(200, wire::check_request{"/"})};
    for (int sent = 0; sent < 50; ++sent) busy.send(lengthy);  // They fill the leader's queue.
    busy.send(check("/last"));
    ensemble.await_forwarded(role::follower, "/last");
    old.send(create(path));
    ensemble.await_forwarded(role::follower, path);
    abandon_handshake(role::follower, old);
    auto moved = move_on(role::other_follower, old);
    resume();
    EXPECT_EQ(moved.call(wire::exists_request{"/"}), errc::ok);
    EXPECT_EQ(moved.call(check()), errc::connection_loss);
  }
  EXPECT_TRUE(exists(path));
}

TEST_F(late_writes, an_observer_and_its_follower_are_one_owner) {
  const auto old = held_in(role::observer, create(path));
  auto moved = move_on(role::follower, old);
  resume();
  EXPECT_EQ(moved.call(check(path)), errc::ok);
}

TEST_F(late_writes, a_write_can_be_applied_although_an_earlier_one_of_its_connection_was_not) {
  wire_session old(role::observer);
  wire_session neighbour(role::observer);
  const auto elsewhere = move_on(role::other_follower, old);
  ensemble.stall(role::observer, direction::from_leader);
  ensemble.stall(role::observer, direction::to_leader);
  old.send(create(path));
  ensemble.await_forwarded(role::observer, path);
  const auto proof = unused_path();
  neighbour.send(create(proof));
  ensemble.end_stalls(direction::to_leader);
  await_creation(proof);
  const auto back = move_on(role::follower, old);
  const auto second = unused_path();
  old.send(create(second));
  await_creation(second);
  EXPECT_FALSE(exists(path));
}

TEST_F(late_writes, a_higher_version_stops_a_late_write) {
  const auto guard = unused_path();
  ASSERT_EQ(witness.call(create(guard)), errc::ok);
  auto old = held_in(role::observer, wire::multi_request{{create(path), wire::check_request{guard, 0}}});
  EXPECT_EQ(move_on(role::follower, old).call(wire::set_data_request{guard, "", 0}), errc::ok);
  resume();
  EXPECT_EQ(old.receive(), errc::bad_version);
  EXPECT_FALSE(exists(path));
}

TEST_F(late_writes, closing_the_session_stops_a_late_write) {
  const auto old = held_in(role::observer, create(path));
  EXPECT_EQ(move_on(role::follower, old).call(wire::close_session_request{}), errc::ok);
  resume();
  EXPECT_FALSE(exists(path));
}

TEST_F(late_writes, closing_and_an_empty_transaction_need_no_ownership) {
  wire_session old(role::follower);
  auto moved = move_on(role::other_follower, old);
  ASSERT_EQ(moved.call(create(path, wire::create_flags::ephemeral)), errc::ok);
  EXPECT_EQ(old.call(wire::multi_request{}), errc::ok);
  EXPECT_EQ(old.call(wire::close_session_request{}), errc::ok);
  EXPECT_FALSE(exists(path));
}

TEST_F(late_writes, a_reconnect_to_the_same_server_closes_the_old_connection_and_keeps_the_order) {
  auto old = held_in(role::follower, create(path));
  abandon_handshake(role::follower, old);
  EXPECT_EQ(old.receive(), errc::connection_loss);
  ensemble.resume();
  EXPECT_EQ(wire_session(role::follower, old).call(check(path)), errc::ok);
}

}  // namespace
}  // namespace zkr::testing::beliefs

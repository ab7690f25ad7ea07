#include "transport/protocol.hpp"

#include <gtest/gtest.h>

// A session's side of the protocol, without a network and a clock.
namespace zkr::transport {
namespace {

using namespace std::chrono_literals;
using kind = protocol::arrival::kind;
using duty = protocol::duty;

struct one_session {
  protocol tested{{.hosts = {}, .chroot = {}, .session_timeout = 12s}};
  std::string sent;

  static std::string answer(std::int64_t session, std::int32_t timeout_ms = 12'000) {
    std::string frame;
    wire::append_connect_reply_frame(frame, {0, timeout_ms, session, "sixteen letters!", false});
    return frame.substr(wire::frame_length_bytes);
  }
  static std::string reply(std::int32_t xid, errc code = errc::ok) {
    std::string frame;
    wire::append_reply_frame(frame, {xid, 5, code}, wire::empty_reply{});
    return frame.substr(wire::frame_length_bytes);
  }
  std::optional<session_event> connect(std::int64_t session, time_point now = {}) {
    tested.handshake(sent, now);
    return tested.greeted(answer(session), now);
  }
};

TEST(protocol, numbers_of_requests_stay_positive) {
  EXPECT_EQ(xid_after(0), 1);
  EXPECT_EQ(xid_after(std::numeric_limits<std::int32_t>::max()), 1);
}

TEST(protocol, another_session_than_the_one_asked_for_is_the_end_of_ours) {
  one_session at;
  EXPECT_EQ(at.connect(7)->what, session_event::kind::connected);
  (void)at.tested.lost();
  EXPECT_EQ(at.connect(7)->resumed, true);
  (void)at.tested.lost();
  EXPECT_EQ(at.connect(8)->what, session_event::kind::expired);
}

TEST(protocol, reports_the_shortest_timeout_that_the_session_has_had) {
  one_session at;
  EXPECT_EQ(at.tested.greeted(one_session::answer(7, 6000), {})->session_timeout, 6s);
  (void)at.tested.lost();
  EXPECT_EQ(at.connect(7)->session_timeout, 6s);
  (void)at.tested.lost();
  at.tested.forget_session();
  EXPECT_EQ(at.connect(8)->session_timeout, 12s);
}

TEST(protocol, a_reply_belongs_to_the_oldest_request_or_is_nonsense) {
  one_session at;
  ASSERT_TRUE(at.connect(7));
  ASSERT_EQ(at.tested.ask(at.sent, 70, wire::remove_request{"/a"}, {}), errc::ok);
  ASSERT_EQ(at.tested.ask(at.sent, 71, wire::remove_request{"/b"}, {}), errc::ok);
  const auto first = at.tested.take(at.reply(1), {});
  EXPECT_EQ(first.what, kind::reply);
  EXPECT_EQ(first.of.id, 70U);
  EXPECT_EQ(at.tested.take(at.reply(1), {}).what, kind::nonsense);
}

TEST(protocol, a_refusal_that_comes_early_waits_for_the_earlier_replies) {
  one_session at;
  ASSERT_TRUE(at.connect(7));
  for (const auto id : {70U, 71U, 72U}) ASSERT_EQ(at.tested.ask(at.sent, id, wire::remove_request{"/a"}, {}), errc::ok);
  EXPECT_EQ(at.tested.take(at.reply(2, errc::no_auth), {}).what, kind::nothing);
  EXPECT_FALSE(at.tested.take_refusal());
  EXPECT_EQ(at.tested.take(at.reply(3, errc::no_node), {}).what, kind::nonsense);
  EXPECT_EQ(at.tested.take(at.reply(1), {}).of.id, 70U);
  const auto refusal = at.tested.take_refusal().value_or(protocol::arrival{});
  EXPECT_EQ(refusal.what, kind::reply);
  EXPECT_EQ(refusal.of.id, 71U);
  EXPECT_EQ(refusal.header.code, errc::no_auth);
  EXPECT_EQ(at.tested.take(at.reply(3), {}).of.id, 72U);
}

TEST(protocol, replies_that_nobody_waits_for_any_more_are_passed_over_until_the_farewell) {
  one_session at;
  ASSERT_TRUE(at.connect(7));
  ASSERT_EQ(at.tested.ask(at.sent, 70, wire::remove_request{"/a"}, {}), errc::ok);
  EXPECT_EQ(at.tested.forget().size(), 1U);
  ASSERT_EQ(at.tested.ask(at.sent, 0, wire::close_session_request{}, {}), errc::ok);
  EXPECT_EQ(at.tested.take(at.reply(1), {}).what, kind::nothing);
  EXPECT_EQ(at.tested.take(at.reply(2), {}).what, kind::farewell);
}

TEST(protocol, what_has_a_reserved_number_may_be_answered_ahead_of_earlier_requests) {
  one_session at;
  ASSERT_TRUE(at.connect(7));
  ASSERT_EQ(at.tested.ask(at.sent, 70, wire::remove_request{"/a"}, {}), errc::ok);
  ASSERT_EQ(at.tested.ask(at.sent, 71, wire::auth_request{0, "digest", "a:a"}, {}), errc::ok);
  ASSERT_EQ(at.tested.ask(at.sent, 72, wire::auth_request{0, "digest", "b:b"}, {}), errc::ok);
  ASSERT_EQ(at.tested.ask(at.sent, 73, wire::set_watches_request{}, {}), errc::ok);
  ASSERT_EQ(at.tested.ask(at.sent, 0, wire::ping_request{}, {}), errc::ok);
  EXPECT_EQ(at.tested.take(at.reply(wire::xid_ping), {}).what, kind::nothing);
  EXPECT_EQ(at.tested.take(at.reply(wire::xid_set_watches), {}).of.id, 73U);
  EXPECT_EQ(at.tested.take(at.reply(wire::xid_auth), {}).of.id, 71U) << "logins among themselves are in order";
  EXPECT_EQ(at.tested.take(at.reply(wire::xid_auth), {}).of.id, 72U);
  EXPECT_EQ(at.tested.take(at.reply(1), {}).of.id, 70U);
  EXPECT_EQ(at.tested.take(at.reply(wire::xid_auth), {}).what, kind::nonsense) << "nobody has asked";
}

// The session's time runs on the server from what it is sent.
TEST(protocol, a_connection_that_only_hears_is_pinged) {
  one_session at;
  const time_point start(100s);
  ASSERT_TRUE(at.connect(7, start));
  std::string event;
  wire::append_event_frame(event, {wire::event_type::data_changed, 3, "/a"});
  event.erase(0, wire::frame_length_bytes);
  ASSERT_EQ(at.tested.take(event, start + 3s).what, kind::event);
  EXPECT_EQ(at.tested.next_due(), start + 4s);
  EXPECT_EQ(at.tested.due(start + 4s), duty::ping);
  ASSERT_EQ(at.tested.ask(at.sent, 0, wire::ping_request{}, start + 4s), errc::ok);
  ASSERT_EQ(at.tested.take(at.reply(wire::xid_ping), start + 4s).what, kind::nothing);
  // Nor does a request that waits for its answer take a ping's place.
  ASSERT_EQ(at.tested.ask(at.sent, 70, wire::remove_request{"/a"}, start + 5s), errc::ok);
  EXPECT_EQ(at.tested.due(start + 9s), duty::ping);
  // And events do not show that the server still hears.
  ASSERT_EQ(at.tested.take(event, start + 11s).what, kind::event);
  EXPECT_EQ(at.tested.due(start + 12s), duty::give_up);
}

// A follower of ClickHouse Keeper does not count reads.
TEST(protocol, a_connection_with_steady_reads_is_pinged) {
  one_session at;
  const time_point start(100s);
  ASSERT_TRUE(at.connect(7, start));
  ASSERT_EQ(at.tested.ask(at.sent, 70, wire::exists_request{.path = "/a"}, start + 3s), errc::ok);
  EXPECT_EQ(at.tested.next_due(), start + 4s);
  EXPECT_EQ(at.tested.due(start + 4s), duty::ping);
}

TEST(protocol, an_idle_connection_is_pinged_and_a_silent_one_given_up) {
  one_session at;
  const time_point start(100s);
  ASSERT_TRUE(at.connect(7, start));
  EXPECT_EQ(at.tested.next_due(), start + 4s);
  EXPECT_EQ(at.tested.due(start + 3'999ms), duty::none);
  EXPECT_EQ(at.tested.due(start + 4s), duty::ping);
  ASSERT_EQ(at.tested.ask(at.sent, 0, wire::ping_request{}, start + 4s), errc::ok);
  EXPECT_EQ(at.tested.due(start + 7s), duty::none) << "one ping at a time";
  EXPECT_EQ(at.tested.next_due(), start + 8s);
  EXPECT_EQ(at.tested.due(start + 8s), duty::give_up);
}

}  // namespace
}  // namespace zkr::transport

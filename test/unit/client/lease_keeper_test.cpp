#include "client/lease/lease_keeper.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "client/lease/grant_state.hpp"
#include "unit/client/recorded_effects.hpp"

namespace zkr::detail {
namespace {

using namespace std::chrono_literals;

/// Time that the test moves. Nothing runs by itself: the process is stopped, and a reply is the first to come through.
class stopped_clock final : public scheduler {
 public:
  [[nodiscard]] time_point now() const noexcept override { return at; }
  timer schedule(time_point, unique_function<void()>) override { return ++last_; }
  bool cancel(timer) noexcept override { return true; }
  void post(unique_function<void()> work) override { out.post(lane::scheduler, std::move(work)); }
  void run_posted() { out.run_posted(); }

  recorded_effects out;
  time_point& at = out.at;

 private:
  timer last_ = 0;
};

struct told final : grant_watcher {
  void on_given() override { ++given; }
  void on_ended(const error& why) override {
    ended.push_back(why.code());
    last_message = why.message();
  }
  std::string last_message;
  int given = 0;
  std::vector<errc> ended;
};

/// A session whose creation was committed just now.
struct keeper_in_session {
  static constexpr duration timeout = 10s;  // the handshake is good for nine seconds

  stopped_clock clock;
  lease_keeper keeper{clock.out, {}};
  const time_point start = clock.at;
  std::shared_ptr<grant_state> grant;
  std::shared_ptr<told> watcher = std::make_shared<told>();

  keeper_in_session() {
    transport::session_event began{.what = transport::session_event::kind::connected, .connection = 1, .at = start};
    began.session_timeout = timeout;
    began.handshake_submitted = start;
    keeper.session_began(began);
    grant = std::make_shared<grant_state>(grant_state::origin{"/l/n-1", 7, "/l/n-1", any_version}, operations(), clock,
                                          keeper.cell(), 1, [](recipes::release_of, handler<void>) {});
  }

  void take_at(duration when) {
    clock.at = start + when;
    keeper.take(grant, watcher);
    clock.run_posted();
  }
  void transaction_at(duration when) {
    clock.at = start + when;
    keeper.acked({1, clock.at, clock.at, 1}, true);
  }
  /// The heartbeat that is due, if any, and its answer.
  bool beat() {
    const auto due = keeper.take_request();
    if (!due || due->read) return false;
    const transport::reply_info info{1, clock.at, clock.at, 1};
    keeper.acked(info, true);
    keeper.heartbeat_done(due->number, nullptr, info);
    clock.run_posted();
    return true;
  }
};

TEST(lease_keeper, tells_a_holder_that_its_session_has_proved_too_short) {
  keeper_in_session at;
  at.keeper.acked({1, at.start, at.start, std::int64_t{1} << 32U}, false);
  at.take_at(0s);
  ASSERT_EQ(at.watcher->given, 1);
  at.keeper.probed(keeper_in_session::timeout, {tick_verdict::kind::too_short, 6s});
  at.clock.run_posted();
  EXPECT_EQ(at.clock.out.reported, std::vector{errc::invalid_argument});

  at.clock.at = at.keeper.cell()->valid_until.load();
  at.keeper.on_loss_timer();
  at.clock.run_posted();
  EXPECT_EQ(at.watcher->ended, std::vector{errc::ownership_lost});
  EXPECT_NE(at.watcher->last_message.find("tickTime of 6s"), std::string::npos) << at.watcher->last_message;
}

TEST(lease_keeper, a_renewal_that_comes_after_the_end_of_the_lease_does_not_bring_the_grant_back) {
  keeper_in_session at;
  at.take_at(0s);
  ASSERT_EQ(at.watcher->given, 1);
  const auto lost = at.grant->lost();
  at.transaction_at(1s);
  at.transaction_at(4s);
  at.transaction_at(8s);
  EXPECT_FALSE(lost.stop_requested());

  // It was written down before that the lease ends here; nobody has asked held() since, and no alarm has gone off.
  at.transaction_at(20s);
  at.transaction_at(23s);
  at.transaction_at(26s);
  at.clock.run_posted();
  EXPECT_GT(at.keeper.cell()->valid_until.load(), at.clock.at) << "the session's lease itself is good again";
  EXPECT_FALSE(at.grant->held());
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_EQ(at.watcher->ended, std::vector{errc::ownership_lost});
}

TEST(lease_keeper, a_grant_whose_holder_has_seen_the_end_is_lost_although_the_lease_was_renewed) {
  keeper_in_session at;
  at.take_at(0s);
  at.clock.at = at.start + 9s;
  ASSERT_FALSE(at.grant->held());
  at.transaction_at(8s);  // Its thread has read the clock before the holder's did.
  at.clock.run_posted();
  EXPECT_EQ(at.watcher->ended, std::vector{errc::ownership_lost});
  EXPECT_FALSE(at.keeper.holds());
}

// Between the holder's release and the machine's turn to hear of it.
struct keeper_of_a_released_grant : keeper_in_session {
  std::stop_token lost;

  keeper_of_a_released_grant() {
    take_at(0s);
    EXPECT_EQ(watcher->given, 1);
    lost = grant->lost();
    EXPECT_TRUE(grant->release({}));
  }
  void expect_told_nothing() {
    clock.run_posted();
    EXPECT_FALSE(lost.stop_requested());
    EXPECT_TRUE(watcher->ended.empty()) << "its release would be told that it came too late";
  }
};

TEST(lease_keeper, a_grant_that_was_given_back_is_not_lost_by_a_renewal) {
  keeper_of_a_released_grant at;
  at.transaction_at(1s);
  at.expect_told_nothing();
}

TEST(lease_keeper, a_grant_that_was_given_back_is_not_lost_with_its_session) {
  keeper_of_a_released_grant at;
  at.keeper.session_over(error(wire_errc::session_expired, "session"), grant_cause::taken_away);
  at.expect_told_nothing();
  EXPECT_FALSE(at.keeper.holds());
}

TEST(lease_keeper, a_grant_that_was_given_back_is_not_lost_by_a_failed_check) {
  keeper_of_a_released_grant at;
  at.clock.at += 4s;
  const auto beat = at.keeper.take_request();
  ASSERT_TRUE(beat);
  error gone(errc::no_node, "commit");
  gone.set_failed_operation(0);
  at.keeper.heartbeat_done(beat->number, &gone, {1, at.clock.at, at.clock.at, 1});
  at.expect_told_nothing();
  EXPECT_FALSE(at.keeper.holds());
}

TEST(lease_keeper, a_shorter_time_out_ends_a_grant_earlier) {
  keeper_in_session at;
  at.take_at(0s);
  EXPECT_EQ(at.grant->remaining(), 9s);
  at.keeper.disconnected();
  at.clock.at += 1s;
  transport::session_event back{.what = transport::session_event::kind::connected, .connection = 2, .at = at.clock.at};
  back.resumed = true;
  back.session_timeout = 4s;
  back.handshake_submitted = at.clock.at;
  at.keeper.reattached(back);
  EXPECT_EQ(at.grant->remaining(), 3600ms);
  at.clock.at += 3600ms;
  EXPECT_FALSE(at.grant->held());
}

// ---- answers that prove nothing ----------------------------------------------------------------------------------------

struct keeper_whose_heartbeat_is_throttled : keeper_in_session {
  const error throttled{errc::throttled, "heartbeat"};

  keeper_whose_heartbeat_is_throttled() {
    take_at(0s);
    clock.at = start + 2520ms;
  }
  bool throttle() {
    const auto due = keeper.take_request();
    if (due) keeper.heartbeat_done(due->number, &throttled, {});
    return due.has_value();
  }
};

TEST(lease_keeper, a_throttled_heartbeat_neither_renews_nor_ends_and_is_repeated) {
  keeper_whose_heartbeat_is_throttled at;
  const auto until = at.keeper.valid_until();
  ASSERT_TRUE(at.throttle());
  EXPECT_TRUE(at.grant->held());
  EXPECT_EQ(at.keeper.valid_until(), until);
  EXPECT_FALSE(at.throttle()) << "an overloaded server is not asked again at once";
  at.clock.at += keeper_in_session::timeout / 40;
  EXPECT_TRUE(at.beat());
  EXPECT_TRUE(at.watcher->ended.empty());
}

TEST(lease_keeper, a_server_that_throttles_every_heartbeat_is_left) {
  keeper_whose_heartbeat_is_throttled at;
  at.keeper.can_leave_server(true);
  const auto first = at.clock.at;
  while (!at.keeper.take_leave()) {
    at.throttle();
    at.clock.at += 50ms;
    ASSERT_LT(at.clock.at - first, 4s);
  }
  EXPECT_GE(at.clock.at - first, 3333ms);
}

TEST(lease_keeper, a_grant_whose_node_is_being_replaced_is_not_checked_until_it_has_moved) {
  keeper_in_session at;
  at.take_at(0s);
  const auto& first = at.grant->from();
  const auto checked_after = [&at](duration wait) {
    at.clock.at += wait;
    const auto beat = at.keeper.take_request();
    if (!beat || beat->checks.operations().size() != 1) return std::string();
    at.keeper.heartbeat_done(beat->number, nullptr, {1, at.clock.at, at.clock.at, 1});
    return std::get<transaction::check_op>(beat->checks.operations().front()).path;
  };
  at.grant->suspend_check();
  EXPECT_EQ(checked_after(4s), "/") << "the session is kept alive all the same";
  EXPECT_TRUE(at.grant->held());
  at.grant->move("/l/n-2", "/l/n-2", any_version);
  EXPECT_EQ(checked_after(0s), "/l/n-2") << "the missed check follows at once";
  EXPECT_EQ(at.grant->from().fencing_token, 7);
  EXPECT_EQ(first.path, "/l/n-1") << "whoever has looked at it may go on";
}

TEST(lease_keeper, a_grant_whose_node_is_being_replaced_does_not_outlast_the_mark_of_a_break) {
  for (const bool is_replaced : {false, true}) {
    keeper_in_session at;
    at.take_at(0s);
    if (is_replaced) at.grant->suspend_check();
    for (; at.clock.at < at.start + keeper_in_session::timeout; at.clock.at += 100ms) at.beat();
    EXPECT_EQ(at.grant->held(), !is_replaced);
  }
}

TEST(lease_keeper, a_grant_is_given_at_once_if_the_lease_can_be_renewed_before_the_warning) {
  for (const bool has_recent_request : {false, true}) {
    keeper_in_session at;
    if (has_recent_request) at.transaction_at(4s);
    at.take_at(7500ms);
    EXPECT_EQ(at.watcher->given, has_recent_request ? 1 : 0);
  }
}

TEST(lease_keeper, a_grant_with_little_left_waits_for_one_heartbeat_sent_at_once) {
  keeper_in_session at;
  at.transaction_at(1s);
  at.transaction_at(4s);
  at.take_at(8500ms);
  EXPECT_EQ(at.watcher->given, 0);
  EXPECT_TRUE(at.beat());
  EXPECT_EQ(at.watcher->given, 1);
  EXPECT_EQ(at.grant->remaining(), 1500ms);
}

TEST(lease_keeper, a_grant_waits_for_a_second_renewal_if_the_first_leaves_it_at_risk) {
  keeper_in_session at;
  at.transaction_at(500ms);
  at.transaction_at(4s);
  at.take_at(8800ms);
  at.keeper.acked({1, at.clock.at, at.clock.at, 1}, false);  // a read renews nothing
  EXPECT_EQ(at.watcher->given, 0);
  EXPECT_TRUE(at.beat());
  EXPECT_EQ(at.watcher->given, 0);
  EXPECT_TRUE(at.beat());
  EXPECT_EQ(at.watcher->given, 1);
  EXPECT_EQ(at.grant->remaining(), 4200ms);
}

TEST(lease_keeper, a_grant_with_little_left_sends_nothing_that_would_not_bring_it_on) {
  keeper_in_session at;
  at.take_at(8500ms);  // nothing was acknowledged yet: no transaction is a second or third link
  EXPECT_EQ(at.watcher->given, 0);
  int beats = 0;
  while (beats < 5 && at.beat()) ++beats;
  EXPECT_LE(beats, 1);
}

// ---- a server that does not answer: when it is left, by which rule, is stall_rule_test's ------------------------------

/// A grant whose next heartbeat is due.
struct keeper_beside_other_servers : keeper_in_session {
  keeper_beside_other_servers() {
    keeper.can_leave_server(true);
    take_at(0s);
    clock.at = start + 2520ms;
  }
};

TEST(lease_keeper, a_server_whose_heartbeat_stalls_is_left_once) {
  keeper_beside_other_servers at;
  ASSERT_TRUE(at.keeper.take_request());
  at.clock.at += 3333ms;
  EXPECT_FALSE(at.keeper.take_leave());
  at.clock.at += 1ms;
  EXPECT_TRUE(at.keeper.take_leave()) << "the lease lasts for another 3 s: it has no say";
  EXPECT_FALSE(at.keeper.take_leave()) << "the connection is as good as gone";
}

TEST(lease_keeper, a_transport_that_stays_where_it_is_is_not_told_to_leave) {
  keeper_beside_other_servers at;
  at.keeper.can_leave_server(false);
  ASSERT_TRUE(at.keeper.take_request());
  at.clock.at += 20s;
  EXPECT_FALSE(at.keeper.take_leave());
}

TEST(lease_keeper, a_server_that_has_answered_is_not_left) {
  keeper_beside_other_servers at;
  ASSERT_TRUE(at.beat());
  at.clock.at += 20s;
  EXPECT_FALSE(at.keeper.take_leave());
}

TEST(lease_keeper, a_connection_that_is_lost_takes_its_stall_along) {
  keeper_beside_other_servers at;
  ASSERT_TRUE(at.keeper.take_request());
  at.keeper.disconnected();
  at.clock.at += 20s;
  EXPECT_FALSE(at.keeper.take_leave());
}

TEST(lease_keeper, a_holder_must_reconnect_before_its_lease_ends) {
  keeper_beside_other_servers at;
  at.keeper.disconnected();
  EXPECT_EQ(at.keeper.reconnect_by(), at.keeper.valid_until());
}

TEST(lease_keeper, who_holds_nothing_is_patient_with_a_handshake) {
  keeper_in_session at;
  at.keeper.can_leave_server(true);
  at.keeper.keep_warm(1);
  at.keeper.disconnected();
  EXPECT_EQ(at.keeper.reconnect_by(), time_point::min());
}

TEST(lease_keeper, a_read_that_stalls_is_no_reason_to_leave) {
  keeper_in_session at;
  at.keeper.can_leave_server(true);
  at.keeper.keep_reading(1);
  at.clock.at = at.start + 3s;
  const auto read = at.keeper.take_request();
  ASSERT_TRUE(read && read->read);
  at.clock.at += 20s;
  EXPECT_FALSE(at.keeper.take_leave());
}

}  // namespace
}  // namespace zkr::detail

#include "client/lease/stall_rule.hpp"

#include <gtest/gtest.h>

namespace zkr::detail {
namespace {

using namespace std::chrono_literals;

constexpr duration T = 60s;
constexpr duration warn = T / 10;
constexpr time_point sent{1h};
constexpr time_point no_lease = time_point::min();

TEST(stall_rule, a_server_has_a_third_of_the_time_out_to_answer) {
  EXPECT_EQ(stall_rule().leave_at(sent, T, no_lease, warn), sent + 20s);
  EXPECT_EQ(stall_rule().leave_at(sent, T, sent + 40s, warn), sent + 20s) << "a lease that outlasts that has no say";
}

TEST(stall_rule, the_next_server_has_3_of_20_parts_before_holders_are_warned) {
  EXPECT_EQ(stall_rule().leave_at(sent, T, sent + 24s, warn), sent + 9s) << "the lease of steady heartbeats";
  EXPECT_EQ(stall_rule().leave_at(sent, T, sent + 24s, 2 * warn), sent + 3s) << "and one with an earlier warning";
}

TEST(stall_rule, a_server_has_a_twentieth_to_answer_whatever_is_left) {
  EXPECT_EQ(stall_rule().leave_at(sent, T, sent + 9s, warn), sent + 3s);
  EXPECT_EQ(stall_rule().leave_at(sent, T, sent + 6s, warn), sent + 3s);
}

TEST(stall_rule, a_lease_that_cannot_be_saved_hurries_nobody) {
  EXPECT_EQ(stall_rule().leave_at(sent, T, sent + 5999ms, warn), sent + 20s);
  EXPECT_EQ(stall_rule().leave_at(sent, T, sent - 1s, warn), sent + 20s) << "over already";
}

TEST(stall_rule, moves_that_follow_each_other_come_ever_more_rarely) {
  stall_rule rule;
  auto now = sent;
  rule.left(now, T);
  for (const auto factor : {1, 2, 4, 8, 16, 16, 16}) {
    const auto next = rule.leave_at(now, T, no_lease, warn);
    EXPECT_EQ(next, now + factor * T);
    now = next;
    rule.left(now, T);
  }
}

TEST(stall_rule, a_pause_as_long_as_the_last_interval_begins_anew) {
  stall_rule rule;
  rule.left(sent, T);
  rule.left(sent + T, T);                      // two intervals from here
  const auto calm = sent + T + 2 * T + 2 * T;  // over, and as long again
  EXPECT_EQ(rule.leave_at(calm, T, no_lease, warn), calm + 20s);
  rule.left(calm, T);
  EXPECT_EQ(rule.leave_at(calm, T, no_lease, warn), calm + T);
}

TEST(stall_rule, a_move_that_has_helped_does_not_delay_the_next) {
  stall_rule rule;
  auto now = sent;
  rule.left(now, T);
  for (int i = 0; i < 5; ++i) {
    rule.answered(T / 100, T);
    const auto next = rule.leave_at(now, T, no_lease, warn);
    EXPECT_EQ(next, now + T / 3);
    now = next;
    rule.left(now, T);
  }
  rule.answered(T / 10, T);
  rule.left(now + T, T);
  EXPECT_EQ(rule.leave_at(now + T, T, no_lease, warn), now + T + 2 * T) << "the answer was slow";
}

}  // namespace
}  // namespace zkr::detail

#include "recipes/common/write_machine.hpp"

#include <gmock/gmock.h>

#include "recipes/support/machine_script.hpp"

// The table of recipes/shared_value/PROTOCOL.md, a test a row (or a few rows of one kind), named by its state.
namespace zkr::recipes::testing {
namespace {

struct WriteMachine : ::testing::Test {
  const stat_t seen = stat_of(0, 20, 7, 55);
  const std::string first = "commit [set /v 'next' 7, create /v/receipt-u1 ephemeral '' with stat]";
  const std::string kept = "commit [set /v 'next' 7, set /v/receipt-k '' 4]";
  const lines look_at_fresh = {"fence /v", "exists /v/receipt-u1"};
  const lines look_at_kept = {"fence /v", "exists /v/receipt-k"};
  const lines is_written = {"emit 1 0 ''", "finish"};
  const lines is_beaten = {"emit 2 0 ''", "finish"};

  std::shared_ptr<receipts> box = std::make_shared<receipts>(operations());
  std::shared_ptr<write_progress> progress = std::make_shared<write_progress>();
  machine_script m{make(seen)};

  std::unique_ptr<machine> make(const stat_t& over, acl_list acl = {}) {
    return std::make_unique<write_machine>(write_settings{"shared_value", "/v", "next", over, std::move(acl)}, box,
                                           progress);
  }
  void writing() { EXPECT_EQ(m.tell(start{}), lines{first}); }
  void writing_with_a_receipt() {
    box->put_back({"/v/receipt-k", stat_of(ours, 30, 4)});
    EXPECT_EQ(m.tell(start{}), lines{kept});
  }
  void settling() {
    writing();
    EXPECT_EQ(m.lose("commit"), look_at_fresh);
    EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  }
  void settling_with_a_receipt() {
    writing_with_a_receipt();
    EXPECT_EQ(m.lose("commit"), look_at_kept);
    EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  }
  static reply_value done(const stat_t& value, const stat_t& receipt) {
    return std::vector<transaction_result>{{"", value}, {"", receipt}};
  }
  static error refused(errc code, std::size_t at) { return error(code).set_failed_operation(at); }
  /// The end, with an error that has outcome::unknown.
  void expect_unknown(const lines& said, const std::string& code) {
    EXPECT_EQ(said, (lines{"emit failed " + code + "?", "finish"}));
  }
};

TEST_F(WriteMachine, idle_start_writes_and_makes_a_receipt_in_one_transaction) {
  EXPECT_FALSE(m.may_have_written());
  writing();
  EXPECT_TRUE(m.may_have_written());
}

TEST_F(WriteMachine, idle_start_takes_a_receipt_of_this_session) {
  writing_with_a_receipt();
  EXPECT_FALSE(box->take(ours)) << "another write must not have it";
}

TEST_F(WriteMachine, idle_start_leaves_receipts_of_former_sessions_alone) {
  box->put_back({"/v/receipt-k", stat_of(0x99, 30, 4)});
  writing();
}

TEST_F(WriteMachine, writing_is_beaten_at_the_version_that_means_any_too) {
  m.restart(make(stat_of(0, 20, any_version)));
  EXPECT_THAT(m.tell(start{}).at(0), ::testing::StartsWith("commit [set /v 'next' -1, check /v 0, "));
  EXPECT_EQ(m.answer("commit", refused(errc::bad_version, 1)), (lines{"emit 2 0 ''", "finish"}));
}

TEST_F(WriteMachine, idle_takes_the_acl_of_a_receipt_from_the_settings) {
  m.restart(make(seen, {{perms::all, "digest", "user"}}));
  EXPECT_THAT(m.tell(start{}).front(), ::testing::HasSubstr(" acl user"));
}

TEST_F(WriteMachine, idle_cancel_and_shut_down_end) {
  EXPECT_EQ(m.tell(cancel{}), (lines{"emit failed cancelled", "finish"}));
  m.restart(make(seen));
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
  EXPECT_FALSE(m.may_have_written());
}

TEST_F(WriteMachine, writing_done_keeps_the_receipt_for_the_next) {
  writing();
  EXPECT_EQ(m.answer("commit", done(stat_of(0, 20, 8, 60), stat_of(ours, 60, 1))), is_written);
  EXPECT_EQ(progress->written, stat_of(0, 20, 8, 60));
  const auto receipt = box->take(ours);
  ASSERT_TRUE(receipt);
  EXPECT_EQ(receipt->path, "/v/receipt-u1");
  EXPECT_EQ(receipt->stat.version, 1);
}

TEST_F(WriteMachine, writing_another_was_faster) {
  writing_with_a_receipt();
  EXPECT_EQ(m.answer("commit", refused(errc::bad_version, 0)), is_beaten);
  EXPECT_EQ(box->take(ours).value().stat.version, 4) << "it can be used again";
}

TEST_F(WriteMachine, writing_a_refusal_of_the_value_ends_it) {
  for (const auto code : {errc::no_node, errc::no_auth, errc::quota_exceeded}) {
    m.restart(make(seen));
    writing();
    EXPECT_EQ(m.answer("commit", refused(code, 0)), (lines{"emit failed " + std::string(to_string(code)), "finish"}));
  }
}

TEST_F(WriteMachine, writing_a_refusal_of_the_receipt_ends_it) {
  writing();
  EXPECT_EQ(m.answer("commit", refused(errc::no_auth, 1)), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(WriteMachine, writing_a_receipt_that_somebody_meddled_with_is_replaced) {
  for (const auto code : {errc::no_node, errc::bad_version}) {
    m.restart(make(seen));
    writing_with_a_receipt();
    EXPECT_EQ(m.answer("commit", refused(code, 1)), lines{first});
  }
}

TEST_F(WriteMachine, writing_not_applied_writes_again) {
  writing();
  EXPECT_EQ(m.answer("commit", errc::connection_loss), lines{first});
}

TEST_F(WriteMachine, writing_unknown_looks_behind_a_fence) {
  writing();
  EXPECT_EQ(m.lose("commit"), look_at_fresh);
}

TEST_F(WriteMachine, writing_session_over_is_unknown) {
  writing();
  expect_unknown(m.tell(session_over{}), "session_lost");
}

TEST_F(WriteMachine, writing_cancel_waits_for_the_fate_of_the_receipt_and_writes_no_more) {
  writing();
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.lose("commit"), look_at_fresh);
  EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  EXPECT_EQ(m.answer("exists", errc::no_node), (lines{"emit failed cancelled?", "finish"}));
}

TEST_F(WriteMachine, settling_a_sync_that_is_lost_settles_nothing) {
  writing();
  EXPECT_EQ(m.lose("commit"), look_at_fresh);
  EXPECT_EQ(m.answer("fence", errc::connection_loss), look_at_fresh);
}

TEST_F(WriteMachine, settling_a_fresh_receipt_proves_the_write_whatever_others_wrote_since) {
  settling();
  EXPECT_EQ(m.answer("exists", stat_of(ours, 60, 1)), is_written);
  EXPECT_EQ(progress->written.version, 8);
  EXPECT_EQ(progress->written.mzxid, 60);
  EXPECT_EQ(progress->written.czxid, 20);
  EXPECT_EQ(progress->written.data_length, 4);
  EXPECT_EQ(box->take(ours).value().stat.version, 1);
}

TEST_F(WriteMachine, settling_no_receipt_proves_that_it_was_not_applied) {
  settling();
  EXPECT_EQ(m.answer("exists", errc::no_node), lines{first});
}

TEST_F(WriteMachine, settling_a_value_that_is_gone_with_all_receipts_leaves_it_unknown) {
  settling();
  EXPECT_EQ(m.answer("exists", errc::no_node), lines{first});
  EXPECT_EQ(m.answer("commit", refused(errc::no_node, 0)), look_at_fresh);
  expect_unknown(m.answer("exists", errc::no_node), "no_node");
}

TEST_F(WriteMachine, settling_a_kept_receipt_one_version_on_proves_the_write) {
  settling_with_a_receipt();
  EXPECT_EQ(m.answer("exists", stat_of(ours, 30, 5, 60)), is_written);
  EXPECT_EQ(progress->written.mzxid, 60);
}

TEST_F(WriteMachine, settling_a_kept_receipt_as_it_was_proves_that_it_was_not_applied) {
  settling_with_a_receipt();
  EXPECT_EQ(m.answer("exists", stat_of(ours, 30, 4)), lines{kept});
}

TEST_F(WriteMachine, settling_a_receipt_that_somebody_meddled_with_leaves_it_unknown) {
  for (const auto& now : {stat_of(ours, 30, 6), stat_of(ours, 31, 5), stat_of(0x99, 30, 5)}) {
    m.restart(make(seen));
    settling_with_a_receipt();
    expect_unknown(m.answer("exists", now), "connection_loss");
    EXPECT_FALSE(box->take(ours));
  }
  m.restart(make(seen));
  settling_with_a_receipt();
  expect_unknown(m.answer("exists", errc::no_node), "connection_loss");
}

TEST_F(WriteMachine, settling_versions_overflow) {
  m.restart(make(stat_of(0, 20, 2147483647)));
  box->put_back({"/v/receipt-k", stat_of(ours, 30, 2147483647)});
  EXPECT_EQ(m.tell(start{}), lines{"commit [set /v 'next' 2147483647, set /v/receipt-k '' 2147483647]"});
  m.lose("commit");
  m.answer("fence", reply_value{});
  EXPECT_EQ(m.answer("exists", stat_of(ours, 30, -2147483647 - 1, 60)), is_written);
  EXPECT_EQ(progress->written.version, -2147483647 - 1);
}

TEST_F(WriteMachine, settling_session_over_and_shut_down_leave_it_unknown) {
  settling();
  expect_unknown(m.tell(session_over{}), "session_lost");
  m.restart(make(seen));
  settling();
  expect_unknown(m.tell(shut_down{}), "closed");
}

TEST_F(WriteMachine, ended_says_nothing_any_more) {
  writing();
  m.answer("commit", done(seen, seen));
  for (const event& what :
       std::initializer_list<event>{start{}, session_over{}, session_begun{}, cancel{}, shut_down{}}) {
    EXPECT_EQ(m.tell(what), lines{});
  }
}

}  // namespace
}  // namespace zkr::recipes::testing

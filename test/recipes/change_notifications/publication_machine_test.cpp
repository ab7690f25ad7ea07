#include "recipes/change_notifications/publication_machine.hpp"

#include "recipes/support/machine_script.hpp"

// The rows that recipes/change_notifications/PROTOCOL.md adds to the table of receipts, which write_machine_test.cpp has.
namespace zkr::recipes::testing {
namespace {

struct PublicationMachine : ::testing::Test {
  const std::string both =
      "commit [set /e 'new' 3, create /c/change_ persistent_sequential 'e', create /c-receipts/receipt-u1 ephemeral '' "
      "with stat]";
  const lines make_directories = {"create /c persistent ''", "create /c-receipts persistent ''", both};

  std::shared_ptr<receipts> box = std::make_shared<receipts>(operations());
  machine_script m{make(transaction().set("/e", "new", 3))};

  std::unique_ptr<machine> make(transaction update, acl_list acl = {}, acl_list parents = {}) {
    return std::make_unique<publication_machine>(
        publication_settings{"/c", "change_", "/c-receipts", "e", std::move(update), std::move(acl),
                             std::move(parents)},
        box);
  }
  void writing() { EXPECT_EQ(m.tell(start{}), lines{both}); }
  static reply_value done(const stat_t& receipt) {
    return std::vector<transaction_result>{{"", {}}, {"/c/change_0000000000", {}}, {"", receipt}};
  }
  static error refused(errc code, std::size_t at) { return error(code).set_failed_operation(at); }
};

TEST_F(PublicationMachine, idle_start_applies_the_change_and_announces_it_in_one_transaction) { writing(); }

TEST_F(PublicationMachine, idle_start_without_a_change_announces_alone) {
  m.restart(make({}));
  EXPECT_EQ(m.tell(start{}), lines{"commit [create /c/change_ persistent_sequential 'e', create /c-receipts/receipt-u1 "
                                   "ephemeral '' with stat]"});
}

TEST_F(PublicationMachine, idle_start_makes_its_nodes_with_the_acls_of_the_settings) {
  m.restart(make({}, {{perms::all, "digest", "node"}}, {{perms::all, "digest", "parent"}}));
  EXPECT_EQ(m.tell(start{}), lines{"commit [create /c/change_ persistent_sequential 'e' acl node, create "
                                   "/c-receipts/receipt-u1 ephemeral '' acl node with stat]"});
  EXPECT_EQ(m.answer("commit", refused(errc::no_node, 0)).front(), "create /c persistent '' acl parent");
}

TEST_F(PublicationMachine, writing_done_gives_the_number_of_the_transaction) {
  writing();
  EXPECT_EQ(m.answer("commit", done(stat_of(ours, 70, 1))), (lines{"emit 1 70 ''", "finish"}));
  EXPECT_EQ(box->take(ours).value().path, "/c-receipts/receipt-u1") << "kept for the next";
}

TEST_F(PublicationMachine, writing_a_receipt_that_was_kept_gives_the_number_too) {
  box->put_back({"/c-receipts/receipt-k", stat_of(ours, 30, 4)});
  EXPECT_EQ(m.tell(start{}), lines{"commit [set /e 'new' 3, create /c/change_ persistent_sequential 'e', set "
                                   "/c-receipts/receipt-k '' 4]"});
  EXPECT_EQ(m.answer("commit", done(stat_of(ours, 30, 5, 71))), (lines{"emit 1 71 ''", "finish"}));
}

TEST_F(PublicationMachine, writing_a_missing_directory_is_made_and_the_transaction_sent_again) {
  for (const std::size_t at : {1U, 2U}) {
    m.restart(make(transaction().set("/e", "new", 3)));
    writing();
    EXPECT_EQ(m.answer("commit", refused(errc::no_node, at)), make_directories);
    EXPECT_EQ(m.answer("create /c persistent", created{}), lines{});
    EXPECT_EQ(m.answer("create /c-receipts", errc::node_exists), lines{});
    EXPECT_EQ(m.answer("commit", refused(errc::no_node, at)), make_directories) << "removed once more";
    EXPECT_EQ(m.answer("commit", done(stat_of(ours, 70, 1))), (lines{"emit 1 70 ''", "finish"}));
    EXPECT_TRUE(box->take(ours));
  }
}

TEST_F(PublicationMachine, writing_a_directory_that_cannot_be_made_ends_it) {
  writing();
  EXPECT_EQ(m.answer("commit", refused(errc::no_node, 1)), make_directories);
  m.answer("create /c persistent", errc::no_auth);
  m.answer("create /c-receipts", created{});
  EXPECT_EQ(m.answer("commit", refused(errc::no_node, 1)), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(PublicationMachine, writing_a_refusal_of_the_change_ends_it) {
  for (const auto code : {errc::bad_version, errc::no_node, errc::ownership_lost, errc::no_auth}) {
    m.restart(make(transaction().set("/e", "new", 3)));
    writing();
    EXPECT_EQ(m.answer("commit", refused(code, 0)), (lines{"emit failed " + std::string(to_string(code)), "finish"}));
  }
}

TEST_F(PublicationMachine, writing_a_refusal_of_the_notification_or_the_receipt_ends_it) {
  for (const std::size_t at : {1U, 2U}) {
    m.restart(make(transaction().set("/e", "new", 3)));
    writing();
    EXPECT_EQ(m.answer("commit", refused(errc::no_auth, at)), (lines{"emit failed no_auth", "finish"}));
  }
}

TEST_F(PublicationMachine, settling_a_receipt_proves_that_it_was_announced) {
  writing();
  EXPECT_EQ(m.lose("commit"), (lines{"fence /c", "exists /c-receipts/receipt-u1"}));
  m.answer("fence", reply_value{});
  EXPECT_EQ(m.answer("exists", stat_of(ours, 70, 1)), (lines{"emit 1 70 ''", "finish"}));
}

TEST_F(PublicationMachine, settling_no_receipt_announces_again) {
  writing();
  m.lose("commit");
  m.answer("fence", reply_value{});
  EXPECT_EQ(m.answer("exists", errc::no_node), lines{both});
}

TEST_F(PublicationMachine, writing_a_missing_directory_after_the_caller_gave_up_ends_it) {
  writing();
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.answer("commit", refused(errc::no_node, 1)), (lines{"emit failed cancelled?", "finish"}));
}

}  // namespace
}  // namespace zkr::recipes::testing

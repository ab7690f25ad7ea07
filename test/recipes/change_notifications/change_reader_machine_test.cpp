#include "recipes/change_notifications/change_reader_machine.hpp"

#include <chrono>

#include "recipes/support/machine_script.hpp"

// The table of recipes/change_notifications/PROTOCOL.md, a test a row (or a few rows of one kind).
namespace zkr::recipes::testing {
namespace change_reader_machine_test {

using namespace std::chrono_literals;

const lines list = {"list /c watch"};
const lines told = {"emit 1 0 ''"};
constexpr std::int64_t directory = 5;
constexpr std::int64_t minute = 60'000;

/// The directory's children; `creations`: how many there ever were.
reply_value names(std::vector<std::string> all, std::int32_t creations, std::int64_t of = directory,
                  std::int64_t pzxid = 1000) {
  stat_t stat;
  stat.pzxid = pzxid;
  stat.czxid = of;
  stat.num_children = static_cast<std::int32_t>(all.size());
  stat.cversion = 2 * creations - stat.num_children;
  return child_list{std::move(all), stat};
}
reply_value notice(std::string data, std::int64_t czxid, std::int64_t ctime = 0) {
  auto stat = stat_of(0, czxid);
  stat.ctime = ctime;
  return node{std::move(data), stat};
}

struct ChangeReader : ::testing::Test {
  std::shared_ptr<std::vector<change_report>> reports = std::make_shared<std::vector<change_report>>();
  machine_script m{make(15min)};

  std::unique_ptr<machine> make(std::optional<duration> retention) {
    return std::make_unique<change_reader_machine>(change_reader_settings{"/c", "n_", retention}, reports);
  }
  /// What was reported since the last call: "a b missed | no_auth | ".
  std::string heard() {
    std::string text;
    for (const auto& one : *reports) {
      for (const auto& change : one.changes) text += change.data + " ";
      if (one.may_have_missed) text += "missed ";
      if (one.problem) text += std::string(to_string(one.problem->code())) + " ";
      text += "| ";
    }
    reports->clear();
    return text;
  }
  /// Notification 0, "a", is there and reported.
  void watching() {
    EXPECT_EQ(m.tell(start{}), list);
    EXPECT_EQ(m.answer("list", names({"n_0000000000"}, 1)), lines{"read /c/n_0000000000"});
    EXPECT_EQ(m.answer("read", notice("a", 10)), told);
    EXPECT_EQ(heard(), "a missed | ");
  }
  void listing_again() { EXPECT_EQ(m.fire("list", watch_event_type::children_changed), list); }
};

TEST_F(ChangeReader, reports_what_is_there_first) { watching(); }

TEST_F(ChangeReader, reports_an_empty_directory_too_since_something_may_have_been_there) {
  m.tell(start{});
  EXPECT_EQ(m.answer("list", names({}, 7)), told);
  EXPECT_EQ(heard(), "missed | ");
}

TEST_F(ChangeReader, a_watch_lists_and_reads_the_new_ones_only) {
  watching();
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_0000000001", "n_0000000000"}, 2)), lines{"read /c/n_0000000001"});
  EXPECT_EQ(m.answer("read", notice("b", 20)), told);
  EXPECT_EQ(heard(), "b | ");
}

TEST_F(ChangeReader, a_removal_is_no_news) {
  watching();
  listing_again();
  EXPECT_EQ(m.answer("list", names({}, 1)), lines{});
  EXPECT_EQ(heard(), "");
}

TEST_F(ChangeReader, reports_in_the_order_of_transactions_in_whatever_order_they_are_read) {
  watching();
  listing_again();
  m.answer("list", names({"n_0000000000", "n_0000000003", "n_0000000002", "n_0000000001"}, 4));
  m.answer("read /c/n_0000000003", notice("d", 40));
  m.answer("read /c/n_0000000001", notice("b", 20));
  EXPECT_EQ(heard(), "") << "one is missing";
  EXPECT_EQ(m.answer("read /c/n_0000000002", notice("c", 30)), told);
  EXPECT_EQ(heard(), "b c d | ");
}

TEST_F(ChangeReader, notifications_of_one_transaction_come_by_number_right_across_its_overflow) {
  watching();
  listing_again();
  m.answer("list", names({"n_-2147483648", "n_2147483647", "n_0000000000"}, 3));
  m.answer("read /c/n_-2147483648", notice("second", 20));
  EXPECT_EQ(m.answer("read /c/n_2147483647", notice("first", 20)), told);
  EXPECT_EQ(heard(), "first second | ");
}

TEST_F(ChangeReader, a_directory_made_anew_is_read_from_its_beginning_though_its_numbers_are_known) {
  watching();
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_0000000000"}, 1, directory + 100)), lines{"read /c/n_0000000000"});
  EXPECT_EQ(m.answer("read", notice("new", 110)), told);
  EXPECT_EQ(heard(), "new missed | ");
}

TEST_F(ChangeReader, a_missing_directory_is_reported_once_and_waited_for) {
  m.tell(start{});
  EXPECT_EQ(m.answer("list", errc::no_node), lines{"exists /c watch"});
  EXPECT_EQ(m.answer("exists", errc::no_node), told);
  EXPECT_EQ(heard(), "missed | ");
  EXPECT_EQ(m.fire("exists", watch_event_type::created), list);
  EXPECT_EQ(m.answer("list", errc::no_node), lines{"exists /c watch"}) << "gone again";
  EXPECT_EQ(m.answer("exists", stat_of(0, 5)), list) << "and there again: its watch says nothing of children";
  EXPECT_EQ(m.answer("list", errc::no_node), lines{"exists /c watch"});
  EXPECT_EQ(m.answer("exists", errc::no_node), lines{});
  EXPECT_EQ(heard(), "");
}

TEST_F(ChangeReader, a_removed_directory_is_reported) {
  watching();
  EXPECT_EQ(m.fire("list", watch_event_type::removed), list);
  EXPECT_EQ(m.answer("list", errc::no_node), lines{"exists /c watch"});
  EXPECT_EQ(m.answer("exists", errc::no_node), told);
  EXPECT_EQ(heard(), "missed | ");
}

TEST_F(ChangeReader, a_notification_that_is_gone_before_it_is_read_is_missed) {
  watching();
  listing_again();
  m.answer("list", names({"n_0000000000", "n_0000000001"}, 2));
  EXPECT_EQ(m.answer("read", errc::no_node), told);
  EXPECT_EQ(heard(), "missed | ");
}

TEST_F(ChangeReader, a_notification_that_came_and_went_between_two_lists_is_missed) {
  watching();
  listing_again();
  m.answer("list", names({"n_0000000002"}, 3));
  m.answer("read", notice("c", 30));
  EXPECT_EQ(heard(), "c missed | ");
}

TEST_F(ChangeReader, a_notification_that_cannot_be_read_is_missed_and_told_to_the_observer) {
  watching();
  listing_again();
  m.answer("list", names({"n_0000000000", "n_0000000001"}, 2));
  EXPECT_EQ(m.answer("read", errc::no_auth), (lines{"emit report no_auth", "emit 1 0 ''", "emit 1 0 ''"}));
  EXPECT_EQ(heard(), "missed | no_auth | ");
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_0000000000", "n_0000000001"}, 2)), lines{}) << "it is tried once";
}

TEST_F(ChangeReader, a_notification_whose_read_fails_is_read_again_and_keeps_its_place) {
  m.tell(start{});
  const auto both = names({"n_0000000000", "n_0000000001"}, 2);
  m.answer("list", both);
  m.answer("read /c/n_0000000000", errc::marshalling_error);
  EXPECT_EQ(m.answer("read /c/n_0000000001", notice("b", 20)), (lines{"emit 1 0 ''", "timer 1000ms"}));
  EXPECT_EQ(heard(), "marshalling_error | ");
  EXPECT_EQ(m.elapse(), list);
  m.answer("list", both);
  m.answer("read /c/n_0000000000", notice("a", 10));
  m.answer("read /c/n_0000000001", notice("b", 20));
  EXPECT_EQ(heard(), "a b missed | ");
}

TEST_F(ChangeReader, a_child_of_another_name_is_told_to_the_observer_and_not_read) {
  m.tell(start{});
  EXPECT_EQ(m.answer("list", names({"n_7", "receipt", "xn_0000000001"}, 3)),
            (lines{"emit report data_inconsistency", "emit report data_inconsistency", "emit report data_inconsistency",
                   "emit 1 0 ''"}));
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_7", "receipt", "xn_0000000001"}, 3)), lines{});
}

TEST_F(ChangeReader, a_watch_while_reading_lists_again_afterwards) {
  watching();
  listing_again();
  m.answer("list", names({"n_0000000000", "n_0000000001"}, 2));
  EXPECT_EQ(m.fire("list", watch_event_type::children_changed), lines{});
  EXPECT_EQ(m.answer("read", notice("b", 20)), (lines{"emit 1 0 ''", "list /c watch"}));
}

TEST_F(ChangeReader, lost_requests_are_repeated) {
  m.tell(start{});
  EXPECT_EQ(m.answer("list", errc::connection_loss), list);
  m.answer("list", names({"n_0000000000"}, 1));
  EXPECT_EQ(m.answer("read", errc::connection_loss), lines{"read /c/n_0000000000"});
  m.answer("read", notice("a", 10));
  EXPECT_EQ(m.fire("list", watch_event_type::removed), list);
  m.answer("list", errc::no_node);
  EXPECT_EQ(m.answer("exists", errc::connection_loss), lines{"exists /c watch"});
}

TEST_F(ChangeReader, a_name_that_restored_servers_have_used_again_is_read_again) {
  watching();
  EXPECT_EQ(m.tell(suspended{}), lines{});
  EXPECT_EQ(m.tell(reconnected{}), list);
  EXPECT_EQ(m.answer("list", names({"n_0000000000"}, 1)), lines{"read /c/n_0000000000"});
  EXPECT_EQ(m.answer("read", notice("b", 20)), told);
  EXPECT_EQ(heard(), "b missed | ");
}

TEST_F(ChangeReader, goes_on_with_servers_whose_zxids_have_gone_back) {
  watching();
  m.tell(session_over{});
  EXPECT_EQ(m.begin_session(0x52), list);
  EXPECT_EQ(m.answer("list", names({}, 0, directory, 5)), (lines{"fence /c", list[0]})) << "the server may only lag";
  EXPECT_EQ(m.answer("list", names({}, 0, directory, 5)), told);
  listing_again();
  m.answer("list", names({"n_0000000000"}, 1, directory, 6));
  m.answer("read", notice("b", 6));
  EXPECT_EQ(heard(), "missed | b | ");
}

TEST_F(ChangeReader, a_new_session_reads_all_again_and_reports_what_is_new) {
  watching();
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.begin_session(0x52), list);
  EXPECT_EQ(m.answer("list", names({"n_0000000000", "n_0000000001"}, 2)),
            (lines{"read /c/n_0000000000", "read /c/n_0000000001"}));
  m.answer("read /c/n_0000000000", notice("a", 10));
  EXPECT_EQ(m.answer("read /c/n_0000000001", notice("b", 20)), told);
  EXPECT_EQ(heard(), "b | ");
}

TEST_F(ChangeReader, a_new_session_after_all_was_removed_knows_that_it_has_missed_some) {
  watching();
  m.tell(session_over{});
  m.begin_session(0x52);
  EXPECT_EQ(m.answer("list", names({}, 3)), told);
  EXPECT_EQ(heard(), "missed | ");
}

TEST_F(ChangeReader, a_new_session_on_a_server_that_is_behind_reports_nothing_twice) {
  watching();
  listing_again();
  m.answer("list", names({"n_0000000000", "n_0000000001"}, 2));
  m.answer("read", notice("b", 20));
  heard();
  m.tell(session_over{});
  m.begin_session(0x52);
  m.answer("list", names({"n_0000000000"}, 1));
  EXPECT_EQ(m.answer("read", notice("a", 10)), lines{});
  listing_again();
  m.answer("list", names({"n_0000000000", "n_0000000001"}, 2));
  EXPECT_EQ(m.answer("read", notice("b", 20)), lines{}) << "it has caught up";
  listing_again();
  m.answer("list", names({"n_0000000002"}, 3));
  m.answer("read", notice("c", 30));
  EXPECT_EQ(heard(), "c | ");
}

TEST_F(ChangeReader, a_session_that_ends_between_list_and_reads_loses_nothing) {
  watching();
  listing_again();
  m.answer("list", names({"n_0000000000", "n_0000000001", "n_0000000002"}, 3));
  m.answer("read /c/n_0000000001", notice("b", 20));
  EXPECT_EQ(m.tell(session_over{}), lines{});
  m.begin_session(0x52);
  m.answer("list", names({"n_0000000001", "n_0000000002"}, 3));
  m.answer("read /c/n_0000000001", notice("b", 20));
  EXPECT_EQ(m.answer("read /c/n_0000000002", notice("c", 30)), told);
  EXPECT_EQ(heard(), "b c | ");
}

TEST_F(ChangeReader, a_list_that_is_refused_is_reported_once_and_tried_on) {
  m.tell(start{});
  EXPECT_EQ(m.answer("list", errc::no_auth), (lines{"emit 1 0 ''", "timer 1000ms"}));
  EXPECT_EQ(heard(), "no_auth | ");
  EXPECT_EQ(m.elapse(), list);
  EXPECT_EQ(m.answer("list", errc::no_auth), lines{"timer 1000ms"});
  EXPECT_EQ(m.tell(session_over{}), lines{"stop_timer"});
  EXPECT_EQ(m.begin_session(0x52), list);
  EXPECT_EQ(m.answer("list", names({}, 0)), told);
  EXPECT_EQ(heard(), "missed | ");
}

TEST_F(ChangeReader, removes_what_is_older_than_the_newest_by_the_retention) {
  m.tell(start{});
  m.answer("list", names({"n_0000000000", "n_0000000001", "n_0000000002"}, 3));
  m.answer("read /c/n_0000000000", notice("a", 10, 1 * minute));
  m.answer("read /c/n_0000000001", notice("b", 20, 1 * minute + 1));
  EXPECT_EQ(m.answer("read /c/n_0000000002", notice("c", 30, 16 * minute)),
            (lines{"emit 1 0 ''", "commit [remove /c/n_0000000000 -1]"}));
  EXPECT_EQ(m.answer("commit", reply_value{committed()}), lines{});
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_0000000001", "n_0000000002"}, 3)), lines{});
}

TEST_F(ChangeReader, removes_nothing_without_a_retention_and_all_but_the_newest_with_one_of_zero) {
  const auto three_read = [&] {
    m.tell(start{});
    m.answer("list", names({"n_0000000000", "n_0000000001", "n_0000000002"}, 3));
    m.answer("read /c/n_0000000000", notice("a", 10, 1));
    m.answer("read /c/n_0000000001", notice("b", 20, 2));
    return m.answer("read /c/n_0000000002", notice("c", 30, 2));
  };
  m.restart(make(std::nullopt));
  EXPECT_EQ(three_read(), told);
  m.restart(make(0s));
  EXPECT_EQ(three_read(), (lines{"emit 1 0 ''", "commit [remove /c/n_0000000000 -1, remove /c/n_0000000001 -1]"}));
}

TEST_F(ChangeReader, a_removal_that_was_lost_is_repeated_with_the_next_list_and_one_under_way_is_not) {
  m.tell(start{});
  m.answer("list", names({"n_0000000000", "n_0000000001"}, 2));
  m.answer("read /c/n_0000000000", notice("a", 10, 1));
  m.answer("read /c/n_0000000001", notice("b", 20, 60 * minute));
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_0000000000", "n_0000000001"}, 2)), lines{}) << "it is under way";
  EXPECT_EQ(m.lose("commit"), lines{});
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_0000000000", "n_0000000001"}, 2)), lines{"commit [remove /c/n_0000000000 -1]"});
}

TEST_F(ChangeReader, a_removal_that_is_refused_is_reported_once_and_not_tried_again_in_this_session) {
  m.tell(start{});
  m.answer("list", names({"n_0000000000", "n_0000000001", "n_0000000002"}, 3));
  m.answer("read /c/n_0000000000", notice("a", 10, 1));
  m.answer("read /c/n_0000000001", notice("b", 20, 2));
  EXPECT_EQ(m.answer("read /c/n_0000000002", notice("c", 30, 60 * minute)),
            (lines{"emit 1 0 ''", "commit [remove /c/n_0000000000 -1, remove /c/n_0000000001 -1]"}));
  EXPECT_EQ(m.answer("commit", error(errc::no_auth).set_failed_operation(0)), lines{"emit report no_auth"});
  listing_again();
  EXPECT_EQ(m.answer("list", names({"n_0000000000", "n_0000000001", "n_0000000002"}, 3)), lines{});
}

TEST_F(ChangeReader, a_removal_that_another_was_faster_with_is_as_good) {
  m.restart(make(0s));
  m.tell(start{});
  m.answer("list", names({"n_0000000000", "n_0000000001"}, 2));
  m.answer("read /c/n_0000000000", notice("a", 10));
  m.answer("read /c/n_0000000001", notice("b", 20));
  EXPECT_EQ(m.answer("commit", errc::no_node), lines{});
}

struct LargeChangeReader : ChangeReader {
  LargeChangeReader() {
    m.restart(std::make_unique<change_reader_machine>(change_reader_settings{"/c", "n_", 15min, 0}, reports));
    m.tell(start{});
    EXPECT_EQ(m.answer("list", names({"n_0000000000"}, 1)), (lines{tree, "timer 10000ms", "read /c/n_0000000000"}));
    EXPECT_EQ(m.answer(tree, reply_value()), lines{});
    m.answer("read", notice("a", 10));
    heard();
  }
  static reply_value stat_with(std::size_t children, std::int32_t creations, std::int64_t of = directory) {
    return std::get<child_list>(names(std::vector<std::string>(children), creations, of)).stat;
  }
  void announce() { EXPECT_EQ(m.fire(tree, watch_event_type::created, "/c/n_0000000001"), lines{"exists /c"}); }

  const std::string tree = "exists /c tree";
};

TEST_F(LargeChangeReader, reads_what_the_events_name_if_they_account_for_the_stat) {
  announce();
  EXPECT_EQ(m.fire(tree, watch_event_type::removed, "/c/n_0000000000"), lines{});
  EXPECT_EQ(m.answer("exists /c", stat_with(1, 2)), lines{"read /c/n_0000000001"});
  EXPECT_EQ(m.answer("read", notice("b", 20)), told);
  EXPECT_EQ(heard(), "b | ");
}

TEST_F(LargeChangeReader, lists_if_a_creation_had_no_event) {
  announce();
  EXPECT_EQ(m.answer("exists /c", stat_with(2, 3)), list);
}

TEST_F(LargeChangeReader, lists_if_a_deletion_had_no_event) {
  announce();
  EXPECT_EQ(m.answer("exists /c", stat_with(1, 2)), list);
}

TEST_F(LargeChangeReader, lists_if_the_directory_is_another_one) {
  announce();
  EXPECT_EQ(m.answer("exists /c", stat_with(2, 2, directory + 100)), list);
}

TEST_F(LargeChangeReader, lists_at_each_change_once_the_watch_is_withdrawn) {
  announce();
  EXPECT_EQ(m.answer(tree, errc::unsupported), lines{});
  EXPECT_EQ(m.answer("exists /c", stat_with(2, 2)), list) << "it needs a child watch";
  EXPECT_EQ(m.answer("list", names({"n_0000000000"}, 1)), lines{});
  listing_again();
}

TEST_F(LargeChangeReader, sets_the_watch_again_on_the_next_connection) {
  EXPECT_EQ(m.tell(reconnected{}), (lines{"stop_timer", list[0]}));
  EXPECT_EQ(m.answer(tree, errc::connection_loss), lines{}) << "that was the previous one";
  EXPECT_EQ(m.answer("list", names({"n_0000000000"}, 1)).front(), tree);
}

TEST_F(ChangeReader, release_cancel_and_shut_down_end_it) {
  watching();
  EXPECT_EQ(m.tell(release{}), (lines{"emit failed cancelled", "finish"}));
  EXPECT_EQ(m.tell(session_begun{}), lines{});
  m.restart(make(15min));
  m.tell(start{});
  EXPECT_EQ(m.tell(cancel{errc::invalid_state}), (lines{"emit failed invalid_state", "finish"}));
  m.restart(make(15min));
  m.tell(start{});
  m.answer("list", errc::no_auth);
  EXPECT_EQ(m.tell(shut_down{}), (lines{"stop_timer", "emit failed closed", "finish"}));
}

}  // namespace change_reader_machine_test
}  // namespace zkr::recipes::testing

#include <gmock/gmock.h>

#include "recipes/double_barrier/enter_machine.hpp"
#include "recipes/double_barrier/leave_machine.hpp"
#include "recipes/support/machine_script.hpp"

// The tables of recipes/double_barrier/PROTOCOL.md, a test a row (or a few rows of one kind), named by its state.
namespace zkr::recipes::testing {
namespace {

// ---- entering -------------------------------------------------------------------------------------------------------

// What follows the UUID in the name of the member "me".
#define ME "-08a95f07b55050a7-member"

struct EnterMachine : ::testing::Test {
  const lines joining_lines = {"create /b/u1" ME " ephemeral 'me'", "exists /b/ready watch", "list /b"};
  const lines look = {"exists /b/ready watch", "list /b"};
  const lines settled_look = {"fence /b", "exists /b/ready watch", "list /b"};
  const lines settle = {"fence /b", "read /b/u1" ME, "exists /b/ready watch", "list /b"};
  const lines watch_own = {"read /b/u1" ME " watch"};
  const lines entered = {"emit 1 0 ''", "finish"};

  std::shared_ptr<member_node> own = std::make_shared<member_node>();
  machine_script m{make()};

  std::unique_ptr<machine> make(std::string path = "/b", acl_list acl = {}, acl_list parent_acl = {}) {
    *own = {};
    return std::make_unique<enter_machine>(
        double_barrier_options{std::move(path), 3, "me", std::move(acl), std::move(parent_acl)}, own);
  }
  void joining() { EXPECT_EQ(m.tell(start{}), joining_lines); }
  /// Our node is there, with czxid 70.
  void looking() {
    joining();
    EXPECT_EQ(m.answer("create", created{"/b/u1" ME, stat_of(ours, 70)}), lines{});
  }
  void waiting() {
    looking();
    EXPECT_EQ(m.answer("exists /b/ready", errc::no_node), lines{});
    EXPECT_EQ(m.answer("list", names({"u1" ME, "a"})), watch_own);
  }
  void opening() {
    looking();
    EXPECT_EQ(m.answer("exists /b/ready", errc::no_node), lines{});
    EXPECT_EQ(m.answer("list", names({"u1" ME, "a", "b"})), (lines{"exists /b/a", "exists /b/b"}));
    EXPECT_EQ(m.answer("exists /b/a", stat_of(0x99, 60)), lines{});
    EXPECT_EQ(m.answer("exists /b/b", stat_of(0x99, 61)),
              lines{"commit [check /b/u1" ME " -1, check /b/a -1, check /b/b -1, create /b/ready persistent '']"});
  }
  /// There is a ready that is older than we are, and one other member.
  void judging() {
    looking();
    EXPECT_EQ(m.answer("exists /b/ready", stat_of(0, 50)), lines{});
    EXPECT_EQ(m.answer("list", names({"ready", "u1" ME, "a"})), lines{"exists /b/a"});
  }
};

TEST_F(EnterMachine, idle_start_creates_and_looks_in_one_flight) { joining(); }

TEST_F(EnterMachine, idle_takes_acls_from_the_options) {
  m.restart(make("/b", {{perms::all, "digest", "user"}}, {{perms::all, "digest", "parent"}}));
  EXPECT_EQ(m.tell(start{}).front(), "create /b/u1" ME " ephemeral 'me' acl user");
  EXPECT_EQ(m.answer("create", errc::no_node).front(), "create /b container '' acl parent");
}

TEST_F(EnterMachine, idle_cancel_and_shut_down_end) {
  EXPECT_EQ(m.tell(cancel{}), (lines{"emit failed cancelled", "finish"}));
  m.restart(make());
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

TEST_F(EnterMachine, joining_without_a_directory_makes_it) {
  joining();
  EXPECT_EQ(m.answer("create", errc::no_node),
            (lines{"create /b container ''", "create /b/u1" ME " ephemeral 'me'", "exists /b/ready watch", "list /b"}));
}

TEST_F(EnterMachine, joining_refused_ends) {
  joining();
  EXPECT_EQ(m.answer("create", errc::no_auth), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(EnterMachine, joining_unknown_settles) {
  joining();
  EXPECT_EQ(m.lose("create"), settle);
  EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  EXPECT_EQ(m.answer("read /b/u1" ME, errc::no_node), joining_lines) << "it was not applied";
  EXPECT_EQ(m.lose("create"), settle);
  EXPECT_EQ(m.answer("fence", errc::connection_loss), settle);
  EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  EXPECT_EQ(m.answer("read /b/u1" ME, node{"me", stat_of(ours, 70)}), lines{});
  EXPECT_EQ(m.answer("exists /b/ready", stat_of(0, 71)), lines{});
  EXPECT_EQ(m.answer("list", names({"u1" ME, "ready"})), entered);
  EXPECT_EQ(own->stat.czxid, 70);
}

TEST_F(EnterMachine, joining_again_creates_again) {
  joining();
  EXPECT_EQ(m.answer("create", errc::connection_loss), joining_lines);
}

TEST_F(EnterMachine, joining_cancel_waits_for_the_create) {
  joining();
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.answer("create", created{"/b/u1" ME, stat_of(ours, 70)}), lines{"remove /b/u1" ME " 0"});
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed cancelled", "finish"}));
  m.restart(make());
  joining();
  m.tell(cancel{});
  EXPECT_EQ(m.lose("create"), (lines{"fence /b", "read /b/u1" ME})) << "it may be there";
  EXPECT_EQ(m.answer("read", node{"me", stat_of(ours, 70)}), lines{"remove /b/u1" ME " 0"});
  m.restart(make());
  joining();
  m.tell(cancel{});
  EXPECT_EQ(m.answer("create", errc::no_auth), (lines{"emit failed cancelled", "finish"}));
}

TEST_F(EnterMachine, looking_a_ready_younger_than_we_enters_whatever_the_count) {
  looking();
  EXPECT_EQ(m.answer("exists /b/ready", stat_of(0, 80)), lines{});
  EXPECT_EQ(m.answer("list", names({"u1" ME, "ready"})), entered) << "the others may have left already";
}

TEST_F(EnterMachine, looking_an_old_ready_that_was_written_since_enters) {
  looking();
  EXPECT_EQ(m.answer("exists /b/ready", stat_of(0, 50, 1, 80)), lines{});
  EXPECT_EQ(m.answer("list", names({"u1" ME, "ready"})), entered);
}

TEST_F(EnterMachine, looking_too_few_waits) { waiting(); }

TEST_F(EnterMachine, looking_enough_opens) { opening(); }

TEST_F(EnterMachine, looking_ready_does_not_count_as_a_member) {
  looking();
  EXPECT_EQ(m.answer("exists /b/ready", errc::no_node), lines{});
  EXPECT_EQ(m.answer("list", names({"u1" ME, "a", "ready"})), watch_own)
      << "it was made in between, and the watch says so";
}

TEST_F(EnterMachine, looking_enough_with_a_forgotten_ready_writes_it) {
  looking();
  EXPECT_EQ(m.answer("exists /b/ready", stat_of(0, 50, 4)), lines{});
  EXPECT_EQ(m.answer("list", names({"ready", "u1" ME, "a", "b", "c"})),
            (lines{"exists /b/a", "exists /b/b", "exists /b/c"}));
  m.answer("exists /b/a", stat_of(0x99, 60));
  m.answer("exists /b/b", stat_of(0x99, 61));
  EXPECT_EQ(m.answer("exists /b/c", stat_of(0x99, 62)),
            lines{"commit [check /b/u1" ME " -1, check /b/a -1, check /b/b -1, set /b/ready '' 4]"})
      << "enough of them have to be in still";
  EXPECT_EQ(m.answer("commit", std::vector<transaction_result>(4)), entered);
}

TEST_F(EnterMachine, looking_alone_with_a_forgotten_ready_waits) {
  looking();
  EXPECT_EQ(m.answer("exists /b/ready", stat_of(0, 50)), lines{});
  EXPECT_EQ(m.answer("list", names({"ready", "u1" ME})), watch_own);
  EXPECT_EQ(m.fire("exists /b/ready", watch_event_type::removed), look);
}

TEST_F(EnterMachine, looking_own_node_gone_joins_again_under_a_new_name) {
  const auto joins_again = [](const std::string& before, const std::string& now) {
    return lines{"remove " + before + " -1", "create " + now + " ephemeral 'me'", "exists /b/ready watch", "list /b"};
  };
  looking();
  EXPECT_EQ(m.answer("exists /b/ready", errc::no_node), lines{});
  EXPECT_EQ(m.answer("list", names({"a"})), joins_again("/b/u1" ME, "/b/u2" ME));
  EXPECT_EQ(m.answer("create", created{"/b/u2" ME, stat_of(ours, 75)}), lines{});
  EXPECT_EQ(m.answer("exists /b/ready", errc::no_node), lines{});
  EXPECT_EQ(m.answer("list", errc::no_node), joins_again("/b/u2" ME, "/b/u3" ME)) << "the directory too";
}

TEST_F(EnterMachine, looking_a_ready_that_changes_meanwhile_is_looked_at_again) {
  looking();
  EXPECT_EQ(m.answer("exists /b/ready", stat_of(0, 1)), lines{});
  EXPECT_EQ(m.fire("exists /b/ready", watch_event_type::removed), lines{});
  EXPECT_EQ(m.answer("list", names({"u1" ME})), look);
}

TEST_F(EnterMachine, looking_again_and_refused) {
  looking();
  EXPECT_EQ(m.answer("list", errc::connection_loss), look);
  EXPECT_EQ(m.answer("list", errc::no_auth), lines{"remove /b/u1" ME " -1"});
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(EnterMachine, judging_a_round_that_goes_on_enters) {
  judging();
  EXPECT_EQ(m.answer("exists /b/a", stat_of(0x99, 40)), entered) << "it was in when ready was made";
}

TEST_F(EnterMachine, judging_nobody_of_the_old_round_waits) {
  judging();
  EXPECT_EQ(m.answer("exists /b/a", stat_of(0x99, 60)), watch_own);
  EXPECT_EQ(m.fire("exists /b/ready", watch_event_type::data_changed), look);
  m.restart(make());
  judging();
  EXPECT_EQ(m.answer("exists /b/a", errc::no_node), watch_own);
}

TEST_F(EnterMachine, judging_a_change_of_ready_looks_again) {
  judging();
  EXPECT_EQ(m.fire("exists /b/ready", watch_event_type::data_changed), lines{});
  EXPECT_EQ(m.answer("exists /b/a", stat_of(0x99, 60)), look);
}

TEST_F(EnterMachine, opening_done_enters) {
  opening();
  EXPECT_EQ(m.answer("commit", std::vector<transaction_result>(4)), entered);
}

TEST_F(EnterMachine, opening_another_was_faster_looks) {
  for (const auto code : {errc::node_exists, errc::bad_version, errc::no_node}) {
    m.restart(make());
    opening();
    EXPECT_EQ(m.answer("commit", code), look);
  }
}

TEST_F(EnterMachine, opening_unknown_looks_behind_a_fence) {
  opening();
  EXPECT_EQ(m.lose("commit"), settled_look);
}

TEST_F(EnterMachine, opening_refused_ends) {
  opening();
  EXPECT_EQ(m.answer("commit", errc::no_auth), lines{"remove /b/u1" ME " -1"});
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(EnterMachine, waiting_a_change_of_ready_looks) {
  waiting();
  EXPECT_EQ(m.fire("exists /b/ready", watch_event_type::created), look);
}

TEST_F(EnterMachine, waiting_looks_after_the_loss_of_its_znode_and_after_a_reconnect) {
  waiting();
  EXPECT_EQ(m.answer("read /b/u1" ME, errc::no_node), look);
  m.restart(make());
  waiting();
  EXPECT_EQ(m.answer("read /b/u1" ME, node{"me", stat_of(ours, 70)}), lines{});
  EXPECT_EQ(m.fire("read /b/u1" ME, watch_event_type::removed), look);
  m.restart(make());
  waiting();
  EXPECT_EQ(m.tell(reconnected{}), look);
}

TEST_F(EnterMachine, waiting_cancel_removes_the_node) {
  waiting();
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), lines{"remove /b/u1" ME " -1"});
  EXPECT_EQ(m.lose("remove"), lines{"remove /b/u1" ME " -1"});
  EXPECT_EQ(m.answer("remove", errc::no_node), (lines{"emit failed timed_out", "finish"}));
}

TEST_F(EnterMachine, any_session_over_joins_anew_and_takes_the_former_node_away) {
  waiting();
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.begin_session(0x52),
            (lines{"remove /b/u1" ME " -1", "create /b/u2" ME " ephemeral 'me'", "exists /b/ready watch", "list /b"}));
}

TEST_F(EnterMachine, any_session_over_after_a_cancel_ends) {
  waiting();
  m.tell(cancel{});
  EXPECT_EQ(m.tell(session_over{}), (lines{"emit failed cancelled", "finish"}));
}

TEST_F(EnterMachine, any_shut_down_ends_at_once) {
  waiting();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

TEST_F(EnterMachine, looking_enough_members_of_this_library_open_without_a_further_read) {
  looking();
  m.answer("exists /b/ready", errc::no_node);
  EXPECT_THAT(m.answer("list", names({"u1" ME, member_name("v", "a"), member_name("w", "b")})),
              ::testing::ElementsAre(::testing::StartsWith("commit")));
}

TEST_F(EnterMachine, looking_a_znode_with_our_id_does_not_count_and_is_reported_once) {
  const auto all = names({"u1" ME, "old" ME, "a"});
  looking();
  m.answer("exists /b/ready", errc::no_node);
  EXPECT_EQ(m.answer("list", all), (lines{"emit report node_exists", watch_own.front()}));
  EXPECT_EQ(m.tell(reconnected{}), look);
  m.answer("exists /b/ready", errc::no_node);
  EXPECT_EQ(m.answer("list", all), watch_own);
}

TEST_F(EnterMachine, examining_a_member_that_has_gone_looks_again) {
  looking();
  m.answer("exists /b/ready", errc::no_node);
  m.answer("list", names({"u1" ME, "a", "b"}));
  EXPECT_EQ(m.answer("exists /b/a", errc::no_node), look);
}

TEST_F(EnterMachine, opening_enters_if_another_member_has_opened_and_left_meanwhile) {
  opening();
  EXPECT_EQ(m.fire("exists /b/ready", watch_event_type::created), lines{});
  EXPECT_EQ(m.answer("commit", errc::no_node), look);
  m.answer("exists /b/ready", errc::no_node);
  EXPECT_EQ(m.answer("list", names({"u1" ME})), entered);
}

TEST_F(EnterMachine, waiting_does_not_trust_an_event_for_ready_after_a_lost_connection) {
  waiting();
  m.tell(suspended{});
  EXPECT_EQ(m.fire("exists /b/ready", watch_event_type::created), look);
  m.answer("exists /b/ready", stat_of(0, 50));
  EXPECT_EQ(m.answer("list", names({"u1" ME, "ready"})), watch_own) << "a restore has brought it back";
}

#undef ME

// ---- leaving --------------------------------------------------------------------------------------------------------

struct LeaveMachine : ::testing::Test {
  const lines look = {"exists /b/ready", "list /b"};
  const lines settled_look = {"fence /b/m", "exists /b/ready", "list /b"};
  const lines left = {"emit 1 0 ''", "finish"};
  machine_script m{make()};

  static std::unique_ptr<machine> make() { return std::make_unique<leave_machine>("/b/m", ours); }
  /// Ready is at version 2.
  lines looks_and_sees(std::vector<std::string> all, bool ready = true) {
    EXPECT_EQ(m.answer("exists /b/ready",
                       ready ? result<reply_value>(stat_of(0, 80, 2)) : result<reply_value>(error(errc::no_node))),
              lines{});
    return m.answer("list", names(std::move(all)));
  }
  lines begins_and_sees(std::vector<std::string> all) {
    EXPECT_EQ(m.tell(start{}), look);
    return looks_and_sees(std::move(all));
  }
  /// Neither lowest nor highest; our node is gone.
  void waiting() {
    EXPECT_EQ(begins_and_sees({"m", "ready", "z", "a"}), (lines{"read /b/a watch", "remove /b/m -1"}));
    EXPECT_EQ(m.answer("read", node{{}, stat_of(0x99, 60)}), lines{});
    EXPECT_EQ(m.answer("remove", reply_value{}), lines{});
  }
};

TEST_F(LeaveMachine, idle_another_session_has_lost_its_place) {
  m.restart(std::make_unique<leave_machine>("/b/m", 0x99));
  EXPECT_EQ(m.tell(start{}), (lines{"emit failed ownership_lost", "finish"}));
}

TEST_F(LeaveMachine, looking_own_node_gone_has_lost_its_place) {
  EXPECT_EQ(begins_and_sees({"ready", "a"}), lines{"remove /b/m -1"});
  EXPECT_EQ(m.answer("remove", errc::no_node), (lines{"emit failed ownership_lost", "finish"}));
}

TEST_F(LeaveMachine, looking_not_the_lowest_goes_and_waits_for_the_lowest) { waiting(); }

TEST_F(LeaveMachine, looking_the_lowest_waits_for_the_highest) {
  EXPECT_EQ(begins_and_sees({"z", "m", "n", "ready"}), lines{"read /b/z watch"});
  EXPECT_EQ(m.answer("read", node{{}, stat_of(0x99, 60)}), lines{});
  EXPECT_EQ(m.fire("read", watch_event_type::removed), look);
  EXPECT_EQ(looks_and_sees({"m", "n", "ready"}), lines{"read /b/n watch"});
}

TEST_F(LeaveMachine, looking_the_last_takes_ready_along) {
  EXPECT_EQ(begins_and_sees({"m", "ready"}), (lines{"commit [check /b/m -1, remove /b/ready 2]", "remove /b/m -1"}));
  EXPECT_EQ(m.answer("commit", reply_value{}), lines{});
  EXPECT_EQ(m.answer("remove /b/m", reply_value{}), left);
}

TEST_F(LeaveMachine, looking_who_entered_since_is_not_waited_for_and_keeps_ready) {
  waiting();
  EXPECT_EQ(m.fire("read", watch_event_type::removed), look);
  EXPECT_EQ(looks_and_sees({"b", "c", "ready"}), left) << "they may be those who have just left, in again";
}

TEST_F(LeaveMachine, looking_all_gone_but_ready_removes_it) {
  waiting();
  EXPECT_EQ(m.fire("read", watch_event_type::removed), look);
  EXPECT_EQ(looks_and_sees({"ready"}), lines{"commit [remove /b/ready 2]"});
  EXPECT_EQ(m.answer("commit", errc::no_node), left);
}

TEST_F(LeaveMachine, looking_the_directory_gone_is_the_end) {
  waiting();
  m.fire("read", watch_event_type::removed);
  m.answer("exists /b/ready", errc::no_node);
  EXPECT_EQ(m.answer("list", errc::no_node), left);
}

TEST_F(LeaveMachine, looking_again_and_refused) {
  EXPECT_EQ(m.tell(start{}), look);
  EXPECT_EQ(m.answer("list", errc::connection_loss), look);
  EXPECT_EQ(m.answer("list", errc::no_auth), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(LeaveMachine, watching_one_who_is_gone_already_looks_again) {
  EXPECT_EQ(begins_and_sees({"m", "z", "ready"}), lines{"read /b/z watch"});
  EXPECT_EQ(m.answer("read", errc::no_node), look);
}

TEST_F(LeaveMachine, watching_one_that_may_not_be_read_ends) {
  EXPECT_EQ(begins_and_sees({"m", "z", "ready"}), lines{"read /b/z watch"});
  EXPECT_EQ(m.answer("read", errc::no_auth), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(LeaveMachine, watching_own_removal_unknown_looks_behind_a_fence) {
  EXPECT_EQ(begins_and_sees({"a", "m", "ready"}), (lines{"read /b/a watch", "remove /b/m -1"}));
  EXPECT_EQ(m.lose("remove"), settled_look);
  m.answer("fence", reply_value{});
  EXPECT_EQ(looks_and_sees({"a", "m", "ready"}), (lines{"read /b/a watch", "remove /b/m -1"}));
  EXPECT_EQ(m.lose("remove"), settled_look);
  m.answer("fence", reply_value{});
  EXPECT_EQ(looks_and_sees({"a", "ready"}), lines{"read /b/a watch"}) << "it was applied";
}

TEST_F(LeaveMachine, clearing_unknown_looks_behind_a_fence) {
  begins_and_sees({"m", "ready"});
  EXPECT_EQ(m.lose("commit"), lines{});
  EXPECT_EQ(m.lose("remove /b/m"), settled_look);
  EXPECT_EQ(m.answer("fence", errc::connection_loss), settled_look);
  m.answer("fence", reply_value{});
  EXPECT_EQ(looks_and_sees({"m"}, false), lines{"remove /b/m -1"});
  EXPECT_EQ(m.answer("remove /b/m", errc::no_node), left);
}

TEST_F(LeaveMachine, clearing_a_ready_that_is_another_rounds_stays) {
  begins_and_sees({"m", "ready"});
  EXPECT_EQ(m.answer("commit", errc::bad_version), lines{});
  EXPECT_EQ(m.answer("remove /b/m", reply_value{}), left);
}

TEST_F(LeaveMachine, clearing_a_ready_that_may_not_be_removed_is_reported) {
  begins_and_sees({"m", "ready"});
  EXPECT_EQ(m.answer("commit", errc::no_auth), lines{"emit report no_auth"});
  EXPECT_EQ(m.answer("remove /b/m", reply_value{}), left);
}

TEST_F(LeaveMachine, waiting_any_session_over_cancel_and_shut_down_end) {
  waiting();
  EXPECT_EQ(m.tell(session_over{}), (lines{"emit failed session_lost", "finish"}));
  m.restart(make());
  waiting();
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), (lines{"emit failed timed_out", "finish"}));
  m.restart(make());
  waiting();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

}  // namespace
}  // namespace zkr::recipes::testing

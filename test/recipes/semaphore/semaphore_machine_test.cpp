#include "recipes/semaphore/semaphore_machine.hpp"

#include <gmock/gmock.h>

#include "recipes/support/machine_script.hpp"

// The table of recipes/semaphore/PROTOCOL.md, a test a row (or a few rows of one kind), named by its state. What the lock's
// contender does by itself is in contender_machine_test.cpp.
namespace zkr::recipes::testing {
namespace semaphore_machine_test {

reply_value made(const std::string& path, std::int64_t czxid = 70, std::int64_t owner = ours) {
  return created{path, stat_of(owner, czxid)};
}

struct SemaphoreMachine : ::testing::Test {
  const std::string lock = "/s/locks/_c_u1-1of2-lock-0000000007";
  const std::string lease = "_c_u2-permits=2-lease-0000000009";
  const std::string lease_path = "/s/leases/" + lease;
  const std::string first = "_c_aa-lease-0000000001";
  const std::string second = "_c_bb-lease-0000000002";
  const std::string younger = "_c_cc-lease-0000000012";
  const std::string earlier = "_c_x-1of2-lock-0000000003";
  const lines lining_up = {"create /s/locks/_c_u1-1of2-lock- ephemeral_sequential 'me'", "list /s/locks"};
  const lines take = {"create /s/leases/_c_u2-permits=2-lease- ephemeral_sequential 'me'", "list /s", "list /s/leases"};
  const std::string take_another = "create /s/leases/_c_u3-permits=2-lease- ephemeral_sequential 'me'";
  const lines take_again = {"remove " + lease_path + " -1", take_another, take[1], take[2]};
  const lines give_lock_back = {"remove " + lock + " -1", "cold"};
  const std::string grant = "grant " + lease_path + " 70 check " + lease_path + " -1";
  const lines look_again = {"fence /s/leases", "list /s/leases"};

  /// The tag of the first lease's create: two requests of the lock come before it.
  static constexpr tag first_create = 3;

  static std::unique_ptr<machine> make(std::int32_t permits = 2, std::int32_t count = 1,
                                       wait_mode patience = wait_mode::wait) {
    return std::make_unique<semaphore_machine>(semaphore_options{.path = "/s", .permits = permits, .id = "me"}, count,
                                               patience);
  }
  machine_script m{make()};

  void queueing() {
    EXPECT_THAT(m.tell(start{}), ::testing::ElementsAre(::testing::StartsWith("create /s/locks/"), lining_up[1]));
  }
  /// Behind one other waiter, with room for both as far as the queue shows.
  void looking_for_room() {
    queueing();
    m.answer("create", made(lock, 60));
    EXPECT_EQ(m.answer("list", names({"_c_u1-1of2-lock-0000000007", earlier})),
              (lines{"list /s/leases", "warm", "read /s/locks/" + earlier + " watch"}));
  }
  void taking(lines expected) {
    queueing();
    EXPECT_EQ(m.answer("create", made(lock, 60)), lines{});
    expected.insert(expected.begin(), "warm");
    EXPECT_EQ(m.answer("list", names({"_c_u1-1of2-lock-0000000007"})), expected);
  }
  void taking() { taking(take); }
  void listing() {
    taking();
    EXPECT_EQ(m.answer("create", made(lease_path)), lines{});
    finding_no_lock();
  }
  void finding_no_lock() { EXPECT_EQ(m.answer("list /s", names({"locks", "leases"})), lines{}); }
  void settling() {
    taking();
    EXPECT_EQ(m.lose("create"), look_again);
  }
  void arming() {
    listing();
    EXPECT_EQ(m.answer("list", names({second, lease, first})), (lines{"list /s/leases watch"}));
  }
  void waiting() {
    arming();
    EXPECT_EQ(m.answer("list", names({second, lease, first})), lines{});
  }
  void granting() {
    listing();
    EXPECT_EQ(m.answer("list", names({lease, first})), (lines{grant}));
  }
  void held() {
    granting();
    EXPECT_EQ(m.tell(grant_given{}), give_lock_back);
    EXPECT_EQ(m.answer("remove " + lock, reply_value{}), lines{});
  }
  void releasing() {
    held();
    EXPECT_EQ(m.tell(release{}), (lines{"end_grant", "remove " + lease_path + " -1"}));
  }
  /// From a state in which the lock is ours, to an end that says `verdict`.
  void expect_end_after(const lines& said, const lines& before, std::string_view verdict) {
    auto expected = before;
    expected.insert(expected.end(), give_lock_back.begin(), give_lock_back.end());
    EXPECT_EQ(said, expected);
    EXPECT_EQ(m.answer("remove " + lock, reply_value{}), lines{});
    EXPECT_EQ(m.answer("remove " + lease_path, reply_value{}), (lines{std::string(verdict), "finish"}));
    expect_silence_for_ever();
  }
  void expect_silence_for_ever() {
    for (const event& what : std::initializer_list<event>{start{}, session_over{}, session_begun{}, grant_given{},
                                                          cancel{}, release{}, shut_down{}, suspended{}}) {
      EXPECT_EQ(m.tell(what), lines{});
    }
  }
};

// ---- idle, queueing -------------------------------------------------------------------------------------------------

TEST_F(SemaphoreMachine, idle_start_lines_up_for_the_lock) {
  EXPECT_EQ(m.tell(start{}), lining_up);
  m.restart(make(10, 3));
  EXPECT_EQ(m.tell(start{}).front(), "create /s/locks/_c_u1-3of10-lock- ephemeral_sequential 'me'");
  m.restart(make(10, 3, wait_mode::try_once));
  EXPECT_EQ(m.tell(start{}).front(), "create /s/locks/_c_u1-lock- ephemeral_sequential 'me'");
}

TEST_F(SemaphoreMachine, idle_cancel_or_shut_down_ends) {
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), (lines{"emit failed timed_out", "finish"}));
  expect_silence_for_ever();
  m.restart(make());
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

TEST_F(SemaphoreMachine, queueing_behind_another_waits_for_its_lock) {
  queueing();
  m.answer("create", made(lock, 60));
  EXPECT_EQ(m.answer("list", names({"_c_u1-1of2-lock-0000000007", "_c_x-lock-0000000003"})),
            (lines{"warm", "read /s/locks/_c_x-lock-0000000003 watch"}));
  EXPECT_EQ(m.answer("read", node{"x", stat_of(others, 10)}), lines{"timer 200ms"});
  EXPECT_EQ(m.fire("read", watch_event_type::removed), take);
}

TEST_F(SemaphoreMachine, queueing_with_room_for_all_before_us_takes) {
  looking_for_room();
  EXPECT_EQ(m.answer("list /s/leases", names({})), take);
  m.restart(make());
  looking_for_room();
  EXPECT_EQ(m.answer("list /s/leases", errc::no_node), take);
}

TEST_F(SemaphoreMachine, queueing_without_room_waits_and_looks_again_when_woken) {
  looking_for_room();
  EXPECT_EQ(m.answer("list /s/leases", names({first})), lines{});
  m.answer("read", node{"x", stat_of(others, 10)});
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), lines{"list /s/locks"});
}

TEST_F(SemaphoreMachine, queueing_room_counts_only_while_its_znode_waits) {
  looking_for_room();
  EXPECT_EQ(m.answer("read", errc::no_node), take);
  EXPECT_EQ(m.tell(reply{3, names({})}), lines{});

  m.restart(make());
  looking_for_room();
  m.tell(reconnected{});
  m.answer("list /s/locks", names({earlier}));
  m.answer("create", made("/s/locks/_c_u2-1of2-lock-0000000020", 80));
  EXPECT_EQ(m.answer("list /s/leases", names({})), lines{}) << "it has joined again, further back";
}

TEST_F(SemaphoreMachine, queueing_failure_of_the_lock_ends_with_its_error) {
  queueing();
  EXPECT_EQ(m.answer("create", errc::no_auth), (lines{"emit failed no_auth", "finish"}));
  expect_silence_for_ever();
}

TEST_F(SemaphoreMachine, queueing_once_with_permits_for_all_before_us_takes) {
  m.restart(make(2, 1, wait_mode::try_once));
  queueing();
  m.answer("create", made(lock, 60));
  EXPECT_THAT(m.answer("list", names({"_c_u1-1of2-lock-0000000007", "_c_x-lock-0000000003"})),
              ::testing::Contains("list /s/leases"));
}

TEST_F(SemaphoreMachine, queueing_once_and_in_line_behind_another_says_so) {
  m.restart(make(1, 1, wait_mode::try_once));
  queueing();
  m.answer("create", made(lock, 60));
  EXPECT_EQ(m.answer("list", names({"_c_u1-1of2-lock-0000000007", "_c_x-lock-0000000003"})), lines{"list /s/locks"});
  EXPECT_EQ(m.answer("list", names({"_c_u1-1of2-lock-0000000007", "_c_x-lock-0000000003"})),
            (lines{"emit 1 0 ''", "remove " + lock + " -1"}));
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"finish"}));
}

TEST_F(SemaphoreMachine, queueing_cancel_removes_the_locks_node) {
  queueing();
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), lines{}) << "what became of the create decides";
  EXPECT_EQ(m.answer("create", made(lock, 60)), (lines{"remove " + lock + " -1"}));
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed timed_out", "finish"}));
}

TEST_F(SemaphoreMachine, queueing_repeats_a_refused_removal_of_the_locks_node) {
  queueing();
  m.answer("create", made(lock, 60));
  EXPECT_EQ(m.tell(cancel{}), (lines{"remove " + lock + " -1"}));
  EXPECT_EQ(m.answer("remove", errc::no_auth), (lines{"emit report no_auth", "timer 1000ms"}));
  EXPECT_EQ(m.elapse(), (lines{"remove " + lock + " -1"}));
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed cancelled", "finish"}));
}

// ---- taking ---------------------------------------------------------------------------------------------------------

TEST_F(SemaphoreMachine, taking_makes_the_lease_and_lists_behind_it) { listing(); }

TEST_F(SemaphoreMachine, taking_several_makes_them_back_to_back) {
  m.restart(make(2, 2));
  taking({take[0], take_another, take[1], take[2]});
  const std::string next = "_c_u3-permits=2-lease-0000000010";
  EXPECT_EQ(m.tell(reply{first_create, made(lease_path)}), lines{});
  EXPECT_EQ(m.answer("create", made("/s/leases/" + next, 71)), lines{});
  finding_no_lock();
  EXPECT_EQ(m.answer("list", names({lease, next})),
            (lines{"grant /s/leases/" + next + " 71 check /s/leases/" + next + " -1"}));
}

TEST_F(SemaphoreMachine, taking_several_of_which_one_comes_later_counts_behind_that_one) {
  m.restart(make(2, 2));
  taking({take[0], take_another, take[1], take[2]});
  const std::string other = "_c_u3-permits=2-lease-0000000008";
  EXPECT_EQ(m.answer(take[0], errc::throttled), lines{take[0]});
  EXPECT_EQ(m.answer(take_another, made("/s/leases/" + other, 69)), lines{});
  finding_no_lock();
  EXPECT_EQ(m.answer("list", names({other})), lines{}) << "it is older than one of ours";
  EXPECT_EQ(m.answer(take[0], made(lease_path)), lines{take[2]});
  EXPECT_EQ(m.answer("list", names({other, lease})), lines{grant}) << "by the youngest";
}

TEST_F(SemaphoreMachine, taking_no_node_makes_the_directory_in_the_same_flight) {
  taking();
  const lines with_directory = {"create /s persistent ''", "create /s/leases persistent ''", take[0], take[1], take[2]};
  EXPECT_EQ(m.answer("create", errc::no_node), with_directory);
  EXPECT_EQ(m.answer("create /s p", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("create /s/leases p", made("/s/leases")), lines{});
  EXPECT_EQ(m.answer("create /s/leases/_c", made(lease_path)), lines{});
  finding_no_lock();
  EXPECT_EQ(m.answer("list", names({lease})), (lines{grant}));
}

TEST_F(SemaphoreMachine, taking_fails_where_the_directory_cannot_be_made) {
  taking();
  m.answer("create", errc::no_node);
  m.answer("create /s p", errc::node_exists);
  EXPECT_EQ(m.answer("create /s/leases p", errc::no_auth), lines{});
  EXPECT_EQ(m.answer("create /s/leases/_c", errc::no_node), give_lock_back);
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(SemaphoreMachine, taking_refused_fails) {
  taking();
  EXPECT_EQ(m.answer("create", errc::quota_exceeded), give_lock_back);
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed quota_exceeded", "finish"}));
}

TEST_F(SemaphoreMachine, taking_not_applied_is_sent_again) {
  taking();
  EXPECT_EQ(m.answer("create", errc::connection_loss), take);
}

TEST_F(SemaphoreMachine, taking_a_node_of_another_session_removes_it) {
  taking();
  EXPECT_EQ(m.answer("create", made(lease_path, 70, others)), take_again);
}

TEST_F(SemaphoreMachine, taking_lost_reply_looks_behind_a_fence) { settling(); }

TEST_F(SemaphoreMachine, taking_cancel_waits_for_the_reply) {
  taking();
  EXPECT_EQ(m.tell(cancel{}), give_lock_back);
  EXPECT_EQ(m.answer("remove", reply_value{}), lines{});
  EXPECT_EQ(m.answer("create", made(lease_path)), lines{"remove " + lease_path + " -1"});
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed cancelled", "finish"}));
}

TEST_F(SemaphoreMachine, taking_cancel_and_a_lost_reply_looks_and_removes) {
  taking();
  EXPECT_EQ(m.tell(cancel{}), give_lock_back);
  EXPECT_EQ(m.answer("remove", reply_value{}), lines{});
  EXPECT_EQ(m.lose("create"), look_again);
  m.answer("fence", reply_value{});
  EXPECT_EQ(m.answer("list", names({first, lease})), lines{"remove " + lease_path + " -1"});
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed cancelled", "finish"}));
}

// ---- settling -------------------------------------------------------------------------------------------------------

TEST_F(SemaphoreMachine, settling_keeps_what_is_found) {
  settling();
  EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  EXPECT_EQ(m.answer("list", names({first, lease})), (lines{"exists " + lease_path, take[1], take[2]}));
  EXPECT_EQ(m.answer("exists", stat_of(ours, 70)), lines{});
  finding_no_lock();
  EXPECT_EQ(m.answer("list", names({first, lease})), lines{grant});
}

TEST_F(SemaphoreMachine, settling_not_found_takes_anew) {
  settling();
  m.answer("fence", reply_value{});
  EXPECT_EQ(m.answer("list", names({first})), take);
  m.restart(make());
  settling();
  EXPECT_EQ(m.answer("list", errc::no_node), take) << "the directory is gone";
}

TEST_F(SemaphoreMachine, settling_without_the_fence_proves_nothing) {
  settling();
  EXPECT_EQ(m.answer("fence", errc::connection_loss), look_again);
  EXPECT_EQ(m.answer("list", errc::connection_loss), look_again);
  EXPECT_EQ(m.answer("list", errc::no_auth), give_lock_back);
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed no_auth?", "finish"}));
}

// ---- listing, arming, waiting ---------------------------------------------------------------------------------------

TEST_F(SemaphoreMachine, listing_among_the_first_asks_for_the_grant) { granting(); }

TEST_F(SemaphoreMachine, listing_beside_a_live_lock_fails) {
  const std::string rival = "_c_x-lock-0000000002";
  taking();
  m.answer("create", made(lease_path));
  EXPECT_EQ(m.answer("list /s", names({"locks", "leases", rival})), lines{});
  EXPECT_EQ(m.answer("list /s/leases", names({lease})), lines{"list /s"});
  EXPECT_EQ(m.answer("list /s", names({rival})), lines{"exists /s/" + rival});
  EXPECT_EQ(m.answer("exists", errc::no_node), lines{"list /s"}) << "another znode may have replaced it";
  EXPECT_EQ(m.answer("list /s", names({rival})), lines{"exists /s/" + rival});
  expect_end_after(m.answer("exists", stat_of(others, 10)), {"remove " + lease_path + " -1"},
                   "emit failed invalid_state");
}

TEST_F(SemaphoreMachine, listing_goes_on_if_the_path_itself_is_not_readable) {
  taking();
  m.answer("create", made(lease_path));
  m.answer("list /s", errc::no_auth);
  EXPECT_EQ(m.answer("list /s/leases", names({lease})), lines{"list /s"});
  EXPECT_EQ(m.answer("list /s", errc::no_auth), lines{"list /s/leases"});
  EXPECT_EQ(m.answer("list /s/leases", names({lease})), lines{grant});
}

TEST_F(SemaphoreMachine, listing_does_not_count_younger_leases) {
  listing();
  EXPECT_EQ(m.answer("list", names({younger, lease, first})), (lines{grant}));
}

TEST_F(SemaphoreMachine, listing_obeys_the_lower_number_of_an_older_lease_only) {
  listing();
  EXPECT_EQ(m.answer("list", names({"_c_aa-permits=1-lease-0000000001", lease})),
            (lines{"emit report invalid_argument", "list /s/leases watch"}));
  EXPECT_EQ(m.answer("list", names({"_c_bb-permits=0-lease-0000000002", lease, "_c_cc-permits=1-lease-0000000012"})),
            lines{grant});
}

TEST_F(SemaphoreMachine, listing_all_taken_arms_and_waits) { waiting(); }

TEST_F(SemaphoreMachine, listing_counts_what_is_no_lease_and_says_so) {
  listing();
  EXPECT_EQ(m.answer("list", names({"nobody's", lease, first})),
            (lines{"emit report data_inconsistency", "list /s/leases watch"}));
  EXPECT_EQ(m.answer("list", names({"nobody's", lease, first})), lines{}) << "said once";
}

TEST_F(SemaphoreMachine, listing_removes_a_lost_lease_that_came_true_late) {
  listing();
  const std::string stray = "_c_u2-permits=2-lease-0000000008";
  EXPECT_EQ(m.answer("list", names({first, stray, lease})), (lines{"remove /s/leases/" + stray + " -1", grant}));
}

TEST_F(SemaphoreMachine, listing_without_our_lease_takes_anew) {
  listing();
  EXPECT_EQ(m.answer("list", names({first})), take_again);
  m.restart(make());
  listing();
  EXPECT_EQ(m.answer("list", errc::no_node), take_again);
}

TEST_F(SemaphoreMachine, listing_a_lease_without_a_number_fails) {
  taking();
  m.answer("create", made("/s/leases/_c_u2-permits=2-lease-x"));
  EXPECT_THAT(m.answer("list", names({"_c_u2-permits=2-lease-x"})),
              ::testing::Contains("remove /s/leases/_c_u2-permits=2-lease-x -1"));
  m.answer("remove " + lock, reply_value{});
  EXPECT_EQ(m.answer("remove /s/leases", reply_value{}), (lines{"emit failed data_inconsistency", "finish"}));
}

TEST_F(SemaphoreMachine, listing_lost_is_repeated_and_refused_fails) {
  listing();
  EXPECT_EQ(m.answer("list", errc::connection_loss), (lines{"list /s/leases"}));
  expect_end_after(m.answer("list", errc::no_auth), {"remove " + lease_path + " -1"}, "emit failed no_auth");
}

TEST_F(SemaphoreMachine, listing_once_and_all_taken_says_so_and_removes_its_nodes) {
  m.restart(make(2, 1, wait_mode::try_once));
  listing();
  EXPECT_EQ(m.answer("list", names({first, second, lease})),
            (lines{"emit 1 0 ''", "remove " + lease_path + " -1", give_lock_back[0], give_lock_back[1]}));
  EXPECT_EQ(m.answer("remove " + lock, reply_value{}), lines{});
  EXPECT_EQ(m.answer("remove " + lease_path, reply_value{}), (lines{"finish"}));
}

TEST_F(SemaphoreMachine, arming_a_permit_that_is_free_by_then_asks_for_the_grant) {
  arming();
  EXPECT_EQ(m.answer("list", names({lease, first})), (lines{grant}));
}

TEST_F(SemaphoreMachine, waiting_children_changed_lists_without_a_watch) {
  waiting();
  EXPECT_EQ(m.fire("list", watch_event_type::children_changed), (lines{"list /s/leases"}));
  EXPECT_EQ(m.answer("list", names({second, lease})), (lines{grant}));
  m.restart(make());
  waiting();
  EXPECT_EQ(m.fire("list", watch_event_type::removed), (lines{"list /s/leases"}));
}

TEST_F(SemaphoreMachine, waiting_still_all_taken_arms_again) {
  waiting();
  m.fire("list", watch_event_type::children_changed);
  EXPECT_EQ(m.answer("list", names({first, second, lease})), (lines{"list /s/leases watch"}));
}

TEST_F(SemaphoreMachine, waiting_lists_the_leases_again_only_after_a_reconnect) {
  waiting();
  EXPECT_EQ(m.fire("list", watch_event_type::session_lost), lines{});
  EXPECT_EQ(m.tell(suspended{}), lines{});
  EXPECT_EQ(m.tell(reconnected{}), lines{"list /s/leases"});
}

TEST_F(SemaphoreMachine, waiting_cancel_removes_lock_and_lease) {
  waiting();
  expect_end_after(m.tell(cancel{errc::timed_out}), {"remove " + lease_path + " -1"}, "emit failed timed_out");
}

TEST_F(SemaphoreMachine, several_are_granted_when_the_last_is_among_the_first) {
  m.restart(make(2, 2));
  taking({take[0], take_another, take[1], take[2]});
  const std::string next = "_c_u3-permits=2-lease-0000000010";
  m.tell(reply{first_create, made(lease_path, 70)});
  m.answer("create", made("/s/leases/" + next, 71));
  finding_no_lock();
  EXPECT_EQ(m.answer("list", names({first, lease, next})), (lines{"list /s/leases watch"}));
  m.answer("list", names({first, lease, next}));
  m.fire("list", watch_event_type::children_changed);
  EXPECT_EQ(m.answer("list", names({lease, next})),
            (lines{"grant /s/leases/" + next + " 71 check /s/leases/" + next + " -1"}));
  m.tell(grant_given{});
  EXPECT_THAT(m.tell(release{}), ::testing::UnorderedElementsAre("end_grant", "remove " + lease_path + " -1",
                                                                 "remove /s/leases/" + next + " -1"));
}

// ---- granting, held, leaving ----------------------------------------------------------------------------------------

TEST_F(SemaphoreMachine, granting_given_gives_the_lock_back) { held(); }

TEST_F(SemaphoreMachine, granting_lapsed_takes_anew_and_impossible_fails) {
  granting();
  EXPECT_EQ(m.tell(grant_ended{error(errc::ownership_lost)}), take_again);
  m.restart(make());
  granting();
  expect_end_after(m.tell(grant_ended{error(errc::unsupported)}), {"remove " + lease_path + " -1"},
                   "emit failed unsupported");
}

TEST_F(SemaphoreMachine, granting_cancel_ends_the_grant) {
  granting();
  expect_end_after(m.tell(cancel{}), {"end_grant", "remove " + lease_path + " -1"}, "emit failed cancelled");
}

TEST_F(SemaphoreMachine, held_release_removes_the_lease) {
  releasing();
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit released", "finish"}));
  expect_silence_for_ever();
}

TEST_F(SemaphoreMachine, held_release_before_the_lock_is_gone_waits_for_both) {
  granting();
  m.tell(grant_given{});
  EXPECT_EQ(m.tell(release{}), (lines{"end_grant", "remove " + lease_path + " -1"}));
  EXPECT_EQ(m.answer("remove " + lease_path, reply_value{}), lines{});
  EXPECT_EQ(m.answer("remove " + lock, reply_value{}), (lines{"emit released", "finish"}));
}

TEST_F(SemaphoreMachine, held_grant_ended_removes_the_lease) {
  held();
  EXPECT_EQ(m.tell(grant_ended{error(errc::ownership_lost)}), (lines{"remove " + lease_path + " -1"}));
  EXPECT_EQ(m.answer("remove", errc::no_node), (lines{"emit released ownership_lost", "finish"}));
}

TEST_F(SemaphoreMachine, leaving_a_lease_that_was_gone_was_lost) {
  releasing();
  EXPECT_EQ(m.answer("remove", errc::no_node), (lines{"emit released ownership_lost", "finish"}));
}

TEST_F(SemaphoreMachine, leaving_a_removal_whose_outcome_is_unknown_is_repeated) {
  releasing();
  EXPECT_EQ(m.lose("remove"), (lines{"remove " + lease_path + " -1"}));
  EXPECT_EQ(m.answer("remove", errc::no_node), (lines{"emit released", "finish"})) << "maybe our own";
}

TEST_F(SemaphoreMachine, leaving_session_over_does_not_know_the_verdict) {
  releasing();
  EXPECT_EQ(m.tell(session_over{}), (lines{"emit released ownership_lost?", "finish"}));
}

// ---- sessions -------------------------------------------------------------------------------------------------------

TEST_F(SemaphoreMachine, any_session_over_before_the_grant_lines_up_anew) {
  const lines anew = {"create /s/locks/_c_u3-1of2-lock- ephemeral_sequential 'me'", "list /s/locks"};
  for (const auto& reach : {&SemaphoreMachine::listing, &SemaphoreMachine::settling, &SemaphoreMachine::waiting}) {
    m.restart(make());
    (this->*reach)();
    EXPECT_EQ(m.tell(session_over{}), (lines{"cold"}));
    EXPECT_EQ(m.begin_session(0x52), anew);
  }
  m.restart(make());
  granting();
  EXPECT_EQ(m.tell(session_over{}), (lines{"end_grant", "cold"}));
  EXPECT_EQ(m.begin_session(0x52), anew);
}

TEST_F(SemaphoreMachine, between_sessions_cancel_and_shut_down_end) {
  waiting();
  m.tell(session_over{});
  EXPECT_EQ(m.tell(cancel{}), (lines{"emit failed cancelled", "finish"}));
  m.restart(make());
  waiting();
  m.tell(session_over{});
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

TEST_F(SemaphoreMachine, held_session_over_has_lost_it) {
  held();
  EXPECT_EQ(m.tell(session_over{}), (lines{"emit released ownership_lost", "finish"}));
}

TEST_F(SemaphoreMachine, any_shut_down_ends_at_once) {
  waiting();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"cold", "emit failed closed", "finish"}));
  expect_silence_for_ever();
}

TEST_F(SemaphoreMachine, takes_acls_from_the_options) {
  m.restart(std::make_unique<semaphore_machine>(semaphore_options{.path = "/s",
                                                                  .permits = 2,
                                                                  .id = "me",
                                                                  .acl = {{perms::all, "auth", "of-node"}},
                                                                  .parent_acl = {{perms::all, "auth", "of-parent"}}},
                                                1, wait_mode::wait));
  EXPECT_THAT(m.tell(start{}).front(), ::testing::EndsWith(" acl of-node"));
  EXPECT_THAT(m.answer("create", errc::no_node), ::testing::Contains("create /s/locks persistent '' acl of-parent"));
  m.answer("create /s/locks/_c", made(lock, 60));
  const auto flight = m.answer("list", names({"_c_u1-1of2-lock-0000000007"}));
  EXPECT_THAT(flight, ::testing::Contains(take[0] + " acl of-node"));
  EXPECT_THAT(m.answer("create /s/leases/_c", errc::no_node),
              ::testing::Contains("create /s/leases persistent '' acl of-parent"));
}

}  // namespace semaphore_machine_test
}  // namespace zkr::recipes::testing

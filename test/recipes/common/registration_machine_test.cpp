#include "recipes/common/registration/registration_machine.hpp"

#include <chrono>

#include "recipes/support/machine_script.hpp"

// The table of recipes/common/REGISTRATION.md, a test a row (or a few rows of one kind), named by its state.
namespace zkr::recipes::testing {
namespace registration_machine_test {

using namespace std::chrono_literals;

constexpr std::int64_t zxid = 500;  // czxid of our node

const std::string create = "create /d/n ephemeral 'me'";
const std::string read = "read /d/n watch";
const lines claim = {create, read};
const lines settle = {"fence /d/n", read};
const lines look_guarded = {"read /g/n", read};
const lines examine = {"fence /d/n", "exists /d/n"};
const lines ended = {"emit failed cancelled", "finish"};
const std::string stored_0 = "emit 5 0 ''";
const std::string present = "emit 1 500 ''";
const std::string rival = "emit 4 153 ''";  // 0x99
const std::string absent = "emit 3 0 ''";

registration_settings settings() { return {.recipe = "test", .path = "/d/n", .data = "me"}; }
registration_settings guarded_settings() {
  auto with = settings();
  with.generation_path = "/g/n";
  return with;
}
registration_settings persistent_settings() {
  auto with = settings();
  with.mode = create_mode::persistent;
  return with;
}

reply_value made(std::int64_t owner = ours) { return created{"/d/n", stat_of(owner, zxid)}; }
node node_of(std::int64_t owner, std::int64_t czxid, std::string data = "me", std::int32_t version = 0) {
  return {std::move(data), stat_of(owner, czxid, version)};
}
reply_value us() { return node_of(ours, zxid); }
reply_value them(std::int64_t czxid = 400) { return node_of(others, czxid, "other"); }
reply_value generation(std::int32_t version) { return node{std::to_string(version + 10), stat_of(0, 10, version)}; }
reply_value registered() { return std::vector<transaction_result>{{{}, stat_of(0, 10, 4, zxid)}, {"/d/n", {}}}; }
error refused(errc code, std::size_t index = 0) {
  return error(code).set_sent(outcome::not_applied).set_failed_operation(index);
}

struct RegistrationMachine : ::testing::Test {
  std::shared_ptr<claim_register> claims = std::make_shared<claim_register>();
  std::shared_ptr<node> seen = std::make_shared<node>();
  machine_script m{make(settings())};

  std::unique_ptr<machine> make(registration_settings with) {
    return std::make_unique<registration_machine>(std::move(with), claims, seen);
  }
  void claiming() { EXPECT_EQ(m.tell(start{}), claim); }
  void reach_present() {
    claiming();
    EXPECT_EQ(m.answer("create", made()), lines{});
    EXPECT_EQ(m.answer("read", us()), (lines{present, stored_0}));
  }
  void judging() {
    claiming();
    EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
    EXPECT_EQ(m.answer("read", them()), lines{rival});
    EXPECT_EQ(seen->data, "other");
  }
  void waiting(duration at_most = {}) {
    judging();
    const lines timer = at_most > duration::zero() ? lines{"timer 9000ms"} : lines{};
    EXPECT_EQ(m.message(registration_machine::await_rival{seen->stat, at_most}), timer);
  }
  void removing() {
    reach_present();
    EXPECT_EQ(m.tell(release{}), lines{"remove /d/n 0"});
  }
  void between_sessions() {
    reach_present();
    EXPECT_EQ(m.tell(session_over{}), lines{absent});
  }
  void looking_guarded() {
    m.restart(make(guarded_settings()));
    EXPECT_EQ(m.tell(start{}), look_guarded);
  }
  void claiming_guarded() {
    looking_guarded();
    EXPECT_EQ(m.answer("read /g", generation(3)), lines{});
    EXPECT_EQ(m.answer("read /d", errc::no_node),
              (lines{"commit [set /g/n '14' 3, create /d/n ephemeral 'me']", read}));
  }
  void present_guarded() {
    claiming_guarded();
    EXPECT_EQ(m.answer("commit", registered()), lines{});
    EXPECT_EQ(m.answer("read /d", us()), (lines{"emit 1 500 '14'", stored_0}));
  }
};

// ---- made -----------------------------------------------------------------------------------------------------------

TEST_F(RegistrationMachine, idle_start_creates_and_reads_in_one_flight) { claiming(); }

TEST_F(RegistrationMachine, idle_cancel_and_shut_down_end) {
  EXPECT_EQ(m.tell(cancel{}), ended);
  EXPECT_EQ(m.tell(start{}), lines{});
  m.restart(make(settings()));
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

TEST_F(RegistrationMachine, looking_takes_the_acls_from_the_settings) {
  auto with = settings();
  with.acl = read_acl();
  with.parent_acl = {{perms::all, "world", "parents"}};
  m.restart(make(with));
  EXPECT_EQ(m.tell(start{}), (lines{create + " acl anyone", read}));
  EXPECT_EQ(m.answer("create", errc::no_node), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node),
            (lines{"create /d persistent '' acl parents", create + " acl anyone", read}));
}

TEST_F(RegistrationMachine, looking_makes_missing_parents_once) {
  claiming();
  EXPECT_EQ(m.answer("create", errc::no_node), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), (lines{"create /d persistent ''", create, read}));
  EXPECT_EQ(m.answer("create /d persistent", errc::no_auth), lines{});
  EXPECT_EQ(m.answer("create /d/n", errc::no_node), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(RegistrationMachine, looking_refused_ends_before_it_was_there_once) {
  claiming();
  EXPECT_EQ(m.answer("create", errc::no_auth), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(RegistrationMachine, looking_what_cannot_be_read_is_not_left_behind) {
  claiming();
  EXPECT_EQ(m.answer("create", made()), lines{});
  EXPECT_EQ(m.answer("read", errc::no_auth), lines{"remove /d/n 0"});
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(RegistrationMachine, looking_a_lost_create_is_looked_for_behind_a_fence) {
  claiming();
  EXPECT_EQ(m.lose("create"), settle);
  EXPECT_EQ(m.answer("fence", error(errc::connection_loss)), settle) << "a look without it proves nothing";
  EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  EXPECT_EQ(m.answer("read", us()), (lines{present, stored_0}));
}

TEST_F(RegistrationMachine, looking_a_lost_create_that_was_not_applied_is_repeated) {
  claiming();
  EXPECT_EQ(m.lose("create"), settle);
  EXPECT_EQ(m.answer("read", errc::no_node), claim);
}

TEST_F(RegistrationMachine, looking_a_node_of_our_session_that_another_registration_has_is_a_rival) {
  ASSERT_TRUE(claims->take(ours, zxid));
  claiming();
  EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("read", us()), lines{"emit 4 81 ''"});
}

TEST_F(RegistrationMachine, looking_a_node_that_is_gone_again_is_made_again) {
  claiming();
  EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), claim);
}

TEST_F(RegistrationMachine, looking_cancel_waits_for_what_became_of_the_create) {
  claiming();
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), lines{});
  EXPECT_EQ(m.answer("create", made()), lines{});
  EXPECT_EQ(m.answer("read", us()), lines{"remove /d/n 0"});
  EXPECT_EQ(m.answer("remove", reply_value{}), (lines{"emit failed timed_out", "finish"}));

  m.restart(make(settings()));
  claiming();
  EXPECT_EQ(m.lose("create"), settle);
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), ended);

  m.restart(make(settings()));
  claiming();
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("read", them()), ended) << "not ours to remove";
}

// ---- another's node -------------------------------------------------------------------------------------------------

TEST_F(RegistrationMachine, judging_another_sessions_node_is_never_taken_over_without_a_guard) {
  judging();
  EXPECT_EQ(m.message(registration_machine::replace_rival{seen->stat}), lines{});
  EXPECT_EQ(m.fire("read", watch_event_type::removed), claim);
}

TEST_F(RegistrationMachine, judging_gives_way) {
  judging();
  EXPECT_EQ(m.message(registration_machine::yield_to_rival{error(errc::node_exists)}),
            (lines{"emit failed node_exists", "finish"}));
}

TEST_F(RegistrationMachine, judging_a_verdict_on_a_former_rival_counts_for_nothing) {
  judging();
  const auto former = *seen;
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), lines{read});
  EXPECT_EQ(m.answer("read", them(450)), lines{rival});
  EXPECT_EQ(m.message(registration_machine::await_rival{former.stat, 9s}), lines{});
  EXPECT_EQ(m.message(registration_machine::await_rival{seen->stat, 9s}), lines{"timer 9000ms"});
}

TEST_F(RegistrationMachine, judging_and_waiting_cancel_ends_at_once) {
  judging();
  EXPECT_EQ(m.tell(cancel{}), ended);
  m.restart(make(settings()));
  waiting(9s);
  EXPECT_EQ(m.tell(release{}), (lines{"stop_timer", "emit failed cancelled", "finish"}));
}

TEST_F(RegistrationMachine, waiting_removed_creates) {
  waiting();
  EXPECT_EQ(m.fire("read", watch_event_type::removed), claim);
}

TEST_F(RegistrationMachine, waiting_changed_waits_on_for_the_same_node) {
  waiting(9s);
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), lines{read});
  EXPECT_EQ(m.answer("read", them()), lines{});
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), lines{read});
  EXPECT_EQ(m.answer("read", them(450)), (lines{"stop_timer", rival})) << "another incarnation: asked anew";
}

TEST_F(RegistrationMachine, waiting_over_asks_again_and_says_so) {
  waiting(9s);
  EXPECT_EQ(m.elapse(), settle);
  EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  EXPECT_EQ(m.answer("read", them()), lines{"emit 4 153 'waited'"});
}

TEST_F(RegistrationMachine, waiting_over_just_as_it_went_creates) {
  waiting(9s);
  EXPECT_EQ(m.elapse(), settle);
  EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), claim);
}

// ---- there ----------------------------------------------------------------------------------------------------------

TEST_F(RegistrationMachine, present_removed_is_made_again) {
  reach_present();
  EXPECT_EQ(m.fire("read", watch_event_type::removed), (lines{absent, create, read}));
}

TEST_F(RegistrationMachine, present_data_of_others_stay) {
  reach_present();
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), lines{read});
  EXPECT_EQ(m.answer("read", node_of(ours, zxid, "graffiti", 1)), lines{present});
  EXPECT_EQ(m.message(registration_machine::new_data{"new", 1}), lines{"set /d/n 'new' 1"});
}

TEST_F(RegistrationMachine, present_replaced_by_another_is_noticed) {
  reach_present();
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), lines{read});
  EXPECT_EQ(m.answer("read", them(600)), (lines{absent, rival}));
}

TEST_F(RegistrationMachine, present_new_data_are_stored_one_set_at_a_time) {
  reach_present();
  EXPECT_EQ(m.message(registration_machine::new_data{"a", 1}), lines{"set /d/n 'a' 0"});
  EXPECT_EQ(m.message(registration_machine::new_data{"b", 2}), lines{});
  EXPECT_EQ(m.message(registration_machine::new_data{"c", 3}), lines{});
  EXPECT_EQ(m.answer("set", stat_of(ours, zxid, 1)), (lines{"emit 5 1 ''", "set /d/n 'c' 1"}));
  EXPECT_EQ(m.answer("set", stat_of(ours, zxid, 2)), lines{"emit 5 3 ''"});
}

TEST_F(RegistrationMachine, present_a_lost_set_is_looked_for) {
  reach_present();
  m.message(registration_machine::new_data{"a", 1});
  EXPECT_EQ(m.lose("set"), settle);
  EXPECT_EQ(m.answer("read", node_of(ours, zxid, "a", 1)), (lines{present, "emit 5 1 ''"}));
  m.message(registration_machine::new_data{"b", 2});
  EXPECT_EQ(m.lose("set"), settle);
  EXPECT_EQ(m.answer("read", node_of(ours, zxid, "a", 1)), (lines{present, "set /d/n 'b' 1"}));
}

TEST_F(RegistrationMachine, present_a_refused_set_leaves_the_former_data) {
  reach_present();
  m.message(registration_machine::new_data{"huge", 1});
  EXPECT_EQ(m.answer("set", errc::too_large), lines{"emit 5 1 '' too_large"});
  EXPECT_EQ(m.fire("read", watch_event_type::removed), (lines{absent, create, read}));
}

TEST_F(RegistrationMachine, present_bad_version_looks_and_stores) {
  reach_present();
  m.message(registration_machine::new_data{"a", 1});
  EXPECT_EQ(m.answer("set", errc::bad_version), lines{read});
  EXPECT_EQ(m.answer("read", node_of(ours, zxid, "graffiti", 1)), (lines{present, "set /d/n 'a' 1"}));
}

TEST_F(RegistrationMachine, present_suspended_and_reconnected_are_told) {
  reach_present();
  EXPECT_EQ(m.tell(suspended{}), lines{"emit 2 0 ''"});
  EXPECT_EQ(m.tell(reconnected{}), (lines{present, "read /d/n watch"}));
}

TEST_F(RegistrationMachine, present_a_node_that_was_replaced_during_an_outage_is_not_removed) {
  reach_present();
  m.tell(suspended{});
  EXPECT_EQ(m.tell(cancel{}), examine);
  EXPECT_EQ(m.answer("exists", stat_of(others, 600)), ended);
}

TEST_F(RegistrationMachine, present_a_node_that_was_replaced_during_an_outage_is_not_written) {
  reach_present();
  m.tell(suspended{});
  EXPECT_EQ(m.message(registration_machine::new_data{"a", 1}), settle);
  EXPECT_EQ(m.answer("read", them(600)), (lines{absent, rival}));
}

TEST_F(RegistrationMachine, present_data_that_a_restore_has_undone_is_stored_again) {
  reach_present();
  m.message(registration_machine::new_data{"a", 1});
  m.answer("set", stat_of(ours, zxid, 1));
  m.tell(suspended{});
  EXPECT_EQ(m.tell(reconnected{}), (lines{present, settle[0], settle[1]}));
  EXPECT_EQ(m.answer("read", us()), (lines{present, "set /d/n 'a' 0"}));
}

TEST_F(RegistrationMachine, present_refused_when_made_again_is_reported_once_and_tried_on) {
  reach_present();
  EXPECT_EQ(m.fire("read", watch_event_type::removed), (lines{absent, create, read}));
  EXPECT_EQ(m.answer("create", errc::no_auth), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), (lines{"emit report no_auth", "timer 1000ms"}));
  EXPECT_EQ(m.elapse(), settle);
  EXPECT_EQ(m.answer("read", errc::no_node), claim);
  EXPECT_EQ(m.answer("create", errc::no_auth), lines{});
  EXPECT_EQ(m.answer("read", errc::no_node), lines{"timer 1000ms"});
  EXPECT_EQ(m.tell(release{}), (lines{"stop_timer", "fence /d/n", read}));
  EXPECT_EQ(m.answer("read", errc::no_node), ended);
}

// ---- sessions -------------------------------------------------------------------------------------------------------

TEST_F(RegistrationMachine, between_sessions_makes_it_in_the_next) {
  between_sessions();
  EXPECT_EQ(m.begin_session(0x52), claim);
  EXPECT_EQ(m.answer("create", made(0x52)), lines{});
  EXPECT_EQ(m.answer("read", node_of(0x52, 700)), lines({"emit 1 700 ''", stored_0}));
}

TEST_F(RegistrationMachine, between_sessions_waits_for_its_own_earlier_node_to_go) {
  between_sessions();
  EXPECT_EQ(m.begin_session(0x52), claim);
  EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("read", us()), lines{}) << "nobody is asked, nothing is removed";
  EXPECT_EQ(m.fire("read", watch_event_type::removed), claim);
}

TEST_F(RegistrationMachine, between_sessions_new_data_are_created) {
  between_sessions();
  EXPECT_EQ(m.message(registration_machine::new_data{"a", 1}), lines{});
  EXPECT_EQ(m.begin_session(0x52), (lines{"create /d/n ephemeral 'a'", read}));
}

TEST_F(RegistrationMachine, between_sessions_cancel_ends) {
  between_sessions();
  EXPECT_EQ(m.tell(cancel{}), ended);
}

TEST_F(RegistrationMachine, removing_session_over_ends) {
  removing();
  EXPECT_EQ(m.tell(session_over{}), ended);
}

// ---- removed --------------------------------------------------------------------------------------------------------

TEST_F(RegistrationMachine, removing_done_ends) {
  removing();
  EXPECT_EQ(m.answer("remove", reply_value{}), ended);
}

TEST_F(RegistrationMachine, removing_lost_is_repeated_only_where_the_node_is_still_ours) {
  removing();
  EXPECT_EQ(m.lose("remove"), examine);
  EXPECT_EQ(m.answer("fence", error(errc::connection_loss)), examine);
  EXPECT_EQ(m.answer("exists", stat_of(ours, zxid, 2)), lines{"remove /d/n 2"});
  EXPECT_EQ(m.lose("remove"), examine);
  EXPECT_EQ(m.answer("exists", stat_of(ours, zxid + 1)), lines{"remove /d/n 0"}) << "a late copy of our create";
  EXPECT_EQ(m.lose("remove"), examine);
  ASSERT_TRUE(claims->take(ours, zxid + 2));
  EXPECT_EQ(m.answer("exists", stat_of(ours, zxid + 2)), ended) << "the znode of another registration";
}

TEST_F(RegistrationMachine, removing_bad_version_examines) {
  removing();
  EXPECT_EQ(m.answer("remove", errc::bad_version), examine);
  EXPECT_EQ(m.answer("exists", errc::no_node), ended);
}

TEST_F(RegistrationMachine, removing_refused_is_reported_and_tried_on) {
  removing();
  EXPECT_EQ(m.answer("remove", errc::no_auth), (lines{"emit report no_auth", "timer 1000ms"}));
  EXPECT_EQ(m.elapse(), examine);
  EXPECT_EQ(m.answer("exists", stat_of(ours, zxid)), lines{"remove /d/n 0"});
}

// ---- persistent -----------------------------------------------------------------------------------------------------

TEST_F(RegistrationMachine, persistent_takes_what_is_there_and_stores_its_data) {
  m.restart(make(persistent_settings()));
  EXPECT_EQ(m.tell(start{}), (lines{"create /d/n persistent 'me'", read}));
  EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("read", node_of(0, 400, "old", 7)), lines{"set /d/n 'me' 7"});
  EXPECT_EQ(m.answer("set", stat_of(0, 400)), lines{read});
  EXPECT_EQ(m.answer("read", node_of(0, 400, "me", 8)), (lines{"emit 1 400 ''", stored_0}));
}

TEST_F(RegistrationMachine, persistent_cancelled_removes_only_what_it_made) {
  m.restart(make(persistent_settings()));
  m.tell(start{});
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("read", node_of(0, 400)), ended);
}

TEST_F(RegistrationMachine, persistent_is_removed_also_over_the_end_of_a_session) {
  m.restart(make(persistent_settings()));
  m.tell(start{});
  m.answer("create", created{"/d/n", stat_of(0, zxid)});
  EXPECT_EQ(m.answer("read", node_of(0, zxid)), (lines{present, stored_0}));
  EXPECT_EQ(m.tell(release{}), lines{"remove /d/n 0"});
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.begin_session(0x52), examine);
  EXPECT_EQ(m.answer("exists", stat_of(0, zxid)), lines{"remove /d/n 0"});
  EXPECT_EQ(m.answer("remove", reply_value{}), ended);
}

TEST_F(RegistrationMachine, persistent_released_between_sessions_is_removed_in_the_next) {
  m.restart(make(persistent_settings()));
  m.tell(start{});
  m.answer("create", created{"/d/n", stat_of(0, zxid)});
  m.answer("read", node_of(0, zxid));
  m.tell(session_over{});
  EXPECT_EQ(m.tell(release{}), lines{}) << "the node is still there";
  EXPECT_EQ(m.begin_session(0x52), settle);
  EXPECT_EQ(m.answer("read", node_of(0, zxid)), lines{"remove /d/n 0"});
  EXPECT_EQ(m.answer("remove", reply_value{}), ended);
}

TEST_F(RegistrationMachine, guarded_fails_where_the_generation_may_not_be_made) {
  looking_guarded();
  m.answer("read /g", errc::no_node);
  m.answer("read /d", errc::no_node);
  m.answer("create /g/n", errc::no_auth);
  m.answer("read /g", errc::no_node);
  EXPECT_EQ(m.answer("read /d", errc::no_node), (lines{"emit failed no_auth", "finish"}))
      << "instead of asking for ever";
}

TEST_F(RegistrationMachine, persistent_does_not_take_an_ephemeral_node) {
  m.restart(make(persistent_settings()));
  m.tell(start{});
  EXPECT_EQ(m.answer("create", errc::node_exists), lines{});
  EXPECT_EQ(m.answer("read", them()), lines{rival});
}

// ---- with a generation ----------------------------------------------------------------------------------------------

TEST_F(RegistrationMachine, guarded_raises_the_generation_with_the_node) { present_guarded(); }

TEST_F(RegistrationMachine, guarded_makes_the_generation_where_it_is_missing) {
  looking_guarded();
  EXPECT_EQ(m.answer("read /g", errc::no_node), lines{});
  EXPECT_EQ(m.answer("read /d", errc::no_node), (lines{"create /g persistent ''", "create /d persistent ''",
                                                       "create /g/n persistent '0'", "read /g/n", read}));
}

TEST_F(RegistrationMachine, guarded_looks_again_where_another_was_faster) {
  claiming_guarded();
  EXPECT_EQ(m.answer("commit", refused(errc::bad_version)), lines{});
  EXPECT_EQ(m.answer("read /d", errc::no_node), look_guarded);
}

TEST_F(RegistrationMachine, guarded_lost_commit_is_looked_for_behind_a_fence) {
  claiming_guarded();
  EXPECT_EQ(m.lose("commit"), lines{"read /g/n"});
  EXPECT_EQ(m.answer("read /g", generation(4)), (lines{"fence /d/n", "read /g/n", read}));
  EXPECT_EQ(m.answer("read /g", node{"14", stat_of(0, 10, 4, zxid)}), lines{});
  EXPECT_EQ(m.answer("read /d", us()), (lines{"emit 1 500 '14'", stored_0}));
}

TEST_F(RegistrationMachine, guarded_reads_the_generation_again_if_a_late_copy_came_between_the_reads) {
  looking_guarded();
  EXPECT_EQ(m.answer("read /g", generation(3)), lines{});
  EXPECT_EQ(m.answer("read /d", us()), look_guarded);
  EXPECT_EQ(m.answer("read /g", generation(4)), lines{});
  EXPECT_EQ(m.answer("read /d", us()), (lines{"emit 1 500 '14'", stored_0}));
}

TEST_F(RegistrationMachine, guarded_takes_the_place_of_its_own_earlier_node) {
  present_guarded();
  EXPECT_EQ(m.tell(session_over{}), lines{absent});
  EXPECT_EQ(m.begin_session(0x52), look_guarded);
  EXPECT_EQ(m.answer("read /g", generation(4)), lines{});
  EXPECT_EQ(m.answer("read /d", us()),
            (lines{"commit [set /g/n '15' 4, remove /d/n 0, create /d/n ephemeral 'me']", read}));
}

TEST_F(RegistrationMachine, guarded_takes_a_rivals_place_where_it_is_told_to) {
  looking_guarded();
  EXPECT_EQ(m.answer("read /g", generation(3)), lines{});
  EXPECT_EQ(m.answer("read /d", them()), lines{rival});
  EXPECT_EQ(m.message(registration_machine::replace_rival{seen->stat}),
            (lines{"commit [set /g/n '14' 3, remove /d/n 0, create /d/n ephemeral 'me']", read}));
  EXPECT_EQ(m.answer("commit", refused(errc::bad_version)), lines{});
  EXPECT_EQ(m.answer("read /d", them(450)), lines{rival}) << "somebody registered in between: asked anew";
}

TEST_F(RegistrationMachine, guarded_changes_and_removes_under_the_generation) {
  present_guarded();
  EXPECT_EQ(m.message(registration_machine::new_data{"a", 1}), lines{"commit [check /g/n 4, set /d/n 'a' 0]"});
  EXPECT_EQ(m.answer("commit", std::vector<transaction_result>{{}, {{}, stat_of(ours, zxid, 1)}}),
            lines{"emit 5 1 ''"});
  EXPECT_EQ(m.tell(release{}), lines{"commit [check /g/n 4, remove /d/n 1]"});
  EXPECT_EQ(m.answer("commit", refused(errc::bad_version)), (lines{"fence /d/n", "exists /g/n", "exists /d/n"}));
  EXPECT_EQ(m.answer("exists /g", stat_of(0, 10, 5)), lines{});
  EXPECT_EQ(m.answer("exists /d", stat_of(others, 700)), ended) << "another has taken over";
}

// Apache counts the second write of the transaction against a quota in full.
TEST_F(RegistrationMachine, present_a_rejected_step_over_a_version_falls_back_to_two_writes) {
  claims->note_lost_write(ours, "/d/n", 1);
  reach_present();
  EXPECT_EQ(m.message(registration_machine::new_data{"new", 1}), lines{"commit [set /d/n '' 0, set /d/n 'new' 1]"});
  EXPECT_EQ(m.answer("commit", refused(errc::quota_exceeded, 1)), lines{"set /d/n 'new' 0"});
  EXPECT_EQ(m.answer("set", stat_of(ours, zxid, 1)), lines{"emit 5 1 ''"});
  EXPECT_EQ(m.fire(read, watch_event_type::data_changed), lines{read});
  EXPECT_EQ(m.answer(read, node_of(ours, zxid, "new", 1)), (lines{present, "read /d/n"}));
  EXPECT_EQ(m.answer("read /d/n", node_of(ours, zxid, "new", 1)), lines{"commit [set /d/n 'new' 1]"});
}

TEST_F(RegistrationMachine, present_reports_a_rejection_of_the_plain_write_too) {
  claims->note_lost_write(ours, "/d/n", 1);
  reach_present();
  m.message(registration_machine::new_data{"new", 1});
  EXPECT_EQ(m.answer("commit", refused(errc::no_auth)), lines{"set /d/n 'new' 0"});
  const auto said = m.answer("set", refused(errc::no_auth));
  ASSERT_EQ(said.size(), 1U);
  EXPECT_NE(said[0].find("no_auth"), std::string::npos);
}

}  // namespace registration_machine_test
}  // namespace zkr::recipes::testing

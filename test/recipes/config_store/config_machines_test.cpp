#include <gmock/gmock.h>

#include "recipes/config_store/load_machine.hpp"
#include "recipes/config_store/publish_machine.hpp"
#include "recipes/support/machine_script.hpp"

// The tables of recipes/config_store/PROTOCOL.md, a test a row (or a few rows of one kind), named by its state.
namespace zkr::recipes::testing {
namespace {

// ---- publishing -----------------------------------------------------------------------------------------------------

struct PublishMachine : ::testing::Test {
  const std::string old = "00000000-0000-0000-0000-000000000001";
  const std::string alive = "00000000-0000-0000-0000-000000000002";
  const std::string dead = "data-00000000-0000-0000-0000-00000000dead-";
  const config_entry former{.generation = 6, .uuid = old, .parts = 1, .bytes = 1, .checksum = 1, .published_ms = 0};
  const std::string first = "commit [create /s/publisher-u1 ephemeral '', create /s/data-u1-0 persistent 'a=1\n']";
  const std::string second = "create /s/data-u1-1 persistent 'b=2\n'";
  const lines clearing = {"remove /s/publisher-u1 -1", "fence /s", "list /s", "read /s"};
  const std::string published = "emit 1 0 ''";
  const std::string beaten = "emit 2 0 ''";

  std::shared_ptr<publish_progress> progress = std::make_shared<publish_progress>();
  machine_script m{make()};

  std::unique_ptr<machine> make(std::int32_t version = 3, acl_list acl = {}, std::size_t history = 2) {
    progress = std::make_shared<publish_progress>();
    stat_t stat = stat_of(0, 20, version);
    stat.mtime = 777;
    return std::make_unique<publish_machine>(publish_settings{.path = "/s",
                                                              .seen = {{former}},
                                                              .seen_stat = stat,
                                                              .parts = {"a=1\n", "b=2\n"},
                                                              .history = history,
                                                              .acl = std::move(acl)},
                                             progress);
  }
  [[nodiscard]] static config_entry ours() {
    return {.generation = 7,
            .uuid = "u1",
            .parts = 2,
            .bytes = 8,
            .checksum = checksum_of("a=1\nb=2\n"),
            .published_ms = 0};
  }
  [[nodiscard]] std::string index_of(std::size_t history = 2) const {
    return to_text(with_next({{former}}, 777, ours(), history));
  }
  [[nodiscard]] std::string switching(std::size_t history = 2) const {
    return "commit [set /s '" + index_of(history) + "' 3, remove /s/publisher-u1 -1]";
  }
  static std::string removal(const std::string& part) { return "commit [check /s 4, remove /s/" + part + " -1]"; }
  static error refused(errc code, std::size_t at) { return error(code).set_failed_operation(at); }
  static reply_value committed() { return std::vector<transaction_result>(2); }

  lines upload(std::int64_t czxid = 20) {
    EXPECT_EQ(m.tell(start{}), (lines{first, "exists /s"}));
    EXPECT_EQ(m.answer("commit", committed()), lines{});
    return m.answer("exists", stat_of(0, czxid, 3));
  }
  void switch_over() {
    upload();
    EXPECT_EQ(m.answer(second, created{}), lines{switching()});
  }
  void withdraw() {
    switch_over();
    EXPECT_EQ(m.answer("commit [set", refused(errc::bad_version, 0)),
              (lines{beaten, "commit [remove /s/data-u1-0 -1, remove /s/data-u1-1 -1, remove /s/publisher-u1 -1]"}));
  }
  void clear_in_doubt() {
    switch_over();
    EXPECT_EQ(m.lose("commit [set"), clearing);
  }
  /// Answers a clearing; the last of its replies is what counts.
  lines answer_clearing(std::string data, std::vector<std::string> children = {}, std::int64_t czxid = 20) {
    EXPECT_EQ(m.answer("remove /s/publisher-u1", errc::no_node), lines{});
    EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
    EXPECT_EQ(m.answer("list", child_list{std::move(children), {}}), lines{});
    return m.answer("read", node{std::move(data), stat_of(0, czxid, 4)});
  }
  [[nodiscard]] static std::string index_with(std::uint64_t generation, const std::string& uuid) {
    auto other = ours();
    other.generation = generation;
    other.uuid = uuid;
    return to_text(config_index{{other}});
  }
};

TEST_F(PublishMachine, idle_start_writes_a_mark_with_the_first_part_and_then_the_other_parts) {
  EXPECT_EQ(upload(), lines{second});
  EXPECT_FALSE(m.may_have_written());
}

TEST_F(PublishMachine, idle_takes_the_acl_of_all_nodes_from_the_settings) {
  m.restart(make(3, {{perms::all, "digest", "user"}}));
  const auto has_acl = ::testing::HasSubstr(" acl user");
  EXPECT_THAT(m.tell(start{}), ::testing::ElementsAre(has_acl, "exists /s"));
  EXPECT_THAT(m.answer("exists", stat_of(0, 20, 3)), ::testing::ElementsAre(has_acl));
}

TEST_F(PublishMachine, uploading_to_a_recreated_index_with_the_same_version_is_beaten) {
  EXPECT_EQ(upload(21), (lines{beaten, clearing[0], clearing[1], clearing[2], clearing[3]}));
}

TEST_F(PublishMachine, idle_cancel_and_shut_down_end) {
  EXPECT_EQ(m.tell(cancel{}), (lines{"emit failed cancelled", "finish"}));
  m.restart(make());
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

TEST_F(PublishMachine, uploading_all_there_switches_and_takes_the_mark_away) {
  switch_over();
  EXPECT_TRUE(m.may_have_written());
}

TEST_F(PublishMachine, uploading_a_mark_whose_reply_was_lost_gets_a_new_name) {
  m.tell(start{});
  EXPECT_EQ(m.lose("commit"),
            (lines{clearing[0], "commit [create /s/publisher-u2 ephemeral '', create /s/data-u2-0 persistent 'a=1\n']",
                   "exists /s"}));
}

TEST_F(PublishMachine, uploading_a_part_whose_reply_was_lost_is_sent_again_and_ours_where_it_is_there) {
  m.tell(start{});
  EXPECT_EQ(m.answer("commit", committed()), lines{});
  EXPECT_EQ(m.answer("exists", stat_of(0, 20, 3)), lines{second});
  EXPECT_EQ(m.answer(second, errc::connection_loss), lines{second});
  EXPECT_EQ(m.answer(second, errc::node_exists), lines{switching()});
}

TEST_F(PublishMachine, uploading_a_refusal_ends_it_and_clears) {
  upload();
  EXPECT_EQ(m.answer(second, errc::no_auth),
            (lines{"emit failed no_auth", clearing[0], clearing[1], clearing[2], clearing[3]}));
  EXPECT_FALSE(m.may_have_written());
}

TEST_F(PublishMachine, uploading_cancel_ends_it_and_clears) {
  upload();
  EXPECT_EQ(m.tell(cancel{}), (lines{"emit failed cancelled", clearing[0], clearing[1], clearing[2], clearing[3]}));
}

TEST_F(PublishMachine, uploading_session_over_and_shut_down_end_it_with_nothing_applied) {
  upload();
  EXPECT_EQ(m.tell(session_over{}), (lines{"emit failed session_lost", "finish"}));
  m.restart(make());
  upload();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

TEST_F(PublishMachine, switching_done_is_published_before_anything_is_cleared) {
  switch_over();
  EXPECT_EQ(m.answer("commit [set", committed()),
            (lines{published, clearing[0], clearing[1], clearing[2], clearing[3]}));
  EXPECT_EQ(progress->entry, ours());
  EXPECT_EQ(answer_clearing(index_of()), lines{"finish"});
}

TEST_F(PublishMachine, switching_keeps_as_many_generations_as_it_was_told) {
  m.restart(make(3, {}, 1));
  upload();
  EXPECT_EQ(m.answer("commit", committed()), lines{});
  EXPECT_EQ(m.answer(second, created{}), lines{switching(1)});
}

TEST_F(PublishMachine, switching_not_applied_switches_again) {
  switch_over();
  EXPECT_EQ(m.answer("commit [set", errc::connection_loss), lines{switching()});
}

TEST_F(PublishMachine, switching_another_was_faster_and_withdrawing_deletes_only_its_own_znodes) {
  withdraw();
  EXPECT_EQ(m.answer("commit [remove", committed()), lines{"finish"});
}

TEST_F(PublishMachine, withdrawing_rejected_or_in_doubt_clears) {
  withdraw();
  EXPECT_EQ(m.answer("commit [remove", refused(errc::no_node, 0)), clearing);
  m.restart(make());
  withdraw();
  EXPECT_EQ(m.lose("commit [remove"), clearing);
}

TEST_F(PublishMachine, withdrawing_ignores_cancel_and_ends_with_the_session) {
  withdraw();
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.tell(session_over{}), lines{"finish"});
}

TEST_F(PublishMachine, switching_without_its_mark_fails) {
  switch_over();
  EXPECT_EQ(m.answer("commit [set", refused(errc::no_node, 1)).front(), "emit failed ownership_lost");
}

TEST_F(PublishMachine, switching_other_refusals_end_it) {
  for (const auto code : {errc::no_node, errc::no_auth, errc::quota_exceeded}) {
    m.restart(make());
    switch_over();
    EXPECT_EQ(m.answer("commit [set", refused(code, 0)).front(), "emit failed " + std::string(to_string(code)));
  }
}

TEST_F(PublishMachine, switching_cancel_and_clearing_cancel_wait_for_what_became_of_it) {
  switch_over();
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(m.lose("commit [set"), clearing);
  EXPECT_EQ(m.tell(cancel{}), lines{});
  EXPECT_EQ(answer_clearing(index_of()), (lines{published, "finish"}));
}

TEST_F(PublishMachine, switching_session_over_is_found_out_in_the_next_session) {
  switch_over();
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.begin_session(0x52), clearing);
  EXPECT_EQ(answer_clearing(index_of()), (lines{published, "finish"}));
}

TEST_F(PublishMachine, switching_and_clearing_shut_down_leave_it_unknown) {
  switch_over();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed?", "finish"}));
  m.restart(make());
  clear_in_doubt();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed?", "finish"}));
}

TEST_F(PublishMachine, clearing_in_doubt_the_index_names_it) {
  clear_in_doubt();
  EXPECT_EQ(answer_clearing(index_of()), (lines{published, "finish"}));
  EXPECT_EQ(progress->entry, ours());
}

TEST_F(PublishMachine, clearing_in_doubt_an_older_index_says_that_it_was_not_applied) {
  clear_in_doubt();
  EXPECT_EQ(answer_clearing(to_text(config_index{{former}})), (lines{"emit failed connection_loss", "finish"}));
}

TEST_F(PublishMachine, clearing_in_doubt_another_has_its_generation) {
  clear_in_doubt();
  EXPECT_EQ(answer_clearing(index_with(7, "other")), (lines{beaten, "finish"}));
}

TEST_F(PublishMachine, clearing_in_doubt_a_history_that_does_not_reach_back_leaves_it_unknown) {
  clear_in_doubt();
  EXPECT_EQ(answer_clearing(index_with(8, "other")), (lines{"emit failed connection_loss?", "finish"}));
}

TEST_F(PublishMachine, clearing_in_doubt_an_index_of_another_node_or_none_leaves_it_unknown) {
  clear_in_doubt();
  EXPECT_EQ(answer_clearing(index_of(), {}, 21), (lines{"emit failed connection_loss?", "finish"}));
  m.restart(make());
  clear_in_doubt();
  EXPECT_EQ(answer_clearing("hello"), (lines{"emit failed connection_loss?", "finish"}));
}

TEST_F(PublishMachine, clearing_in_doubt_a_refusal_leaves_it_unknown) {
  clear_in_doubt();
  m.answer("remove /s/publisher-u1", errc::no_auth);
  m.answer("fence", reply_value{});
  m.answer("list", child_list{});
  EXPECT_EQ(m.answer("read", node{index_of(), stat_of(0, 20)}), (lines{"emit failed no_auth?", "finish"}));
}

TEST_F(PublishMachine, clearing_any_reply_that_was_lost_settles_nothing) {
  clear_in_doubt();
  auto unanswered = clearing;
  for (const auto& asked : clearing) {
    EXPECT_EQ(m.answer(asked, errc::connection_loss), unanswered) << "it, and all behind it";
    unanswered.erase(unanswered.begin());
    if (unanswered.empty()) break;
    EXPECT_EQ(m.answer(asked, asked == "list /s" ? reply_value(child_list{}) : reply_value{}), lines{});
  }
  EXPECT_EQ(m.answer("read", node{index_of(), stat_of(0, 20)}), (lines{published, "finish"}));
}

TEST_F(PublishMachine, clearing_removes_the_parts_of_nobody_and_leaves_those_of_the_index_and_of_publishers_at_work) {
  clear_in_doubt();
  const auto said = answer_clearing(index_of(), {"data-u1-0", "data-u1-1", part_node(old, 0), dead + "0", dead + "17",
                                                 part_node(alive, 0), publisher_node(alive), "publisher-other", "mine",
                                                 "data-center-1", "data-2026-12-28", dead, dead + "x", dead + "0.bak"});
  EXPECT_EQ(said, (lines{published, "emit -5 0 ''", removal(dead + "0"), removal(dead + "17")}));
  EXPECT_EQ(m.answer(removal(dead + "0"), errc::no_node), lines{});
  EXPECT_EQ(m.answer(removal(dead + "17"), committed()), lines{"finish"});
}

TEST_F(PublishMachine, clearing_starts_again_if_the_index_has_changed) {
  clear_in_doubt();
  answer_clearing(index_of(), {dead + "0"});
  EXPECT_EQ(m.answer(removal(dead + "0"), refused(errc::bad_version, 0)), clearing);
}

TEST_F(PublishMachine, clearing_a_removal_that_was_lost_is_cleared_again) {
  clear_in_doubt();
  answer_clearing(index_of(), {dead + "0"});
  EXPECT_EQ(m.lose(removal(dead + "0")), lines{removal(dead + "0")});
  EXPECT_EQ(m.answer(removal(dead + "0"), errc::no_node), lines{"finish"});
}

TEST_F(PublishMachine, clearing_session_over_with_the_verdict_given_ends_it) {
  clear_in_doubt();
  answer_clearing(index_of(), {dead + "0"});
  EXPECT_EQ(m.tell(session_over{}), lines{"finish"});
}

TEST_F(PublishMachine, suspended_reconnected_and_replies_of_the_past_change_nothing) {
  switch_over();
  for (const event& what :
       {event(suspended{}), event(reconnected{}), event(release{}), event(reply{99, committed()})}) {
    EXPECT_EQ(m.tell(what), lines{});
  }
}

// ---- loading --------------------------------------------------------------------------------------------------------

struct LoadMachine : ::testing::Test {
  std::shared_ptr<std::vector<std::string>> into = std::make_shared<std::vector<std::string>>();
  machine_script m{make()};
  const lines reads = {"read /a", "read /b"};
  const lines loaded = {"emit 1 0 ''", "finish"};

  std::unique_ptr<machine> make() { return std::make_unique<load_machine>(std::vector<std::string>{"/a", "/b"}, into); }
};

TEST_F(LoadMachine, reads_all_at_once_and_gives_them_in_their_order) {
  EXPECT_EQ(m.tell(start{}), reads);
  EXPECT_EQ(m.answer("read /b", node{"B", {}}), lines{});
  EXPECT_EQ(m.answer("read /a", node{"A", {}}), loaded);
  EXPECT_THAT(*into, ::testing::ElementsAre("A", "B"));
}

TEST_F(LoadMachine, reads_again_what_was_lost_and_all_in_the_next_session) {
  m.tell(start{});
  EXPECT_EQ(m.answer("read /a", errc::connection_loss), lines{"read /a"});
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.begin_session(0x52), reads);
  m.answer("read /a", node{"A", {}});
  EXPECT_EQ(m.answer("read /b", node{"B", {}}), loaded);
}

TEST_F(LoadMachine, a_refusal_cancel_and_shut_down_end_it) {
  m.tell(start{});
  EXPECT_EQ(m.answer("read /b", errc::no_node), (lines{"emit failed no_node", "finish"}));
  m.restart(make());
  m.tell(start{});
  EXPECT_EQ(m.tell(cancel{}), (lines{"emit failed cancelled", "finish"}));
  m.restart(make());
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

}  // namespace
}  // namespace zkr::recipes::testing

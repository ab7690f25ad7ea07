#include "recipes/common/cache/cache_machine.hpp"

#include <gmock/gmock.h>

#include "recipes/common/write_barrier_machine.hpp"
#include "recipes/support/machine_script.hpp"

// The table in CACHE.md, by one-shot watches, and that in write_barrier_machine.hpp.
namespace zkr::recipes::testing {
namespace cache_machine_test {

using ::testing::ElementsAre;

stat_t changed(std::int64_t czxid, std::int64_t mzxid = 0, std::int64_t pzxid = 0) {
  stat_t stat;
  stat.czxid = czxid;
  stat.mzxid = mzxid == 0 ? czxid : mzxid;
  stat.pzxid = pzxid == 0 ? czxid : pzxid;
  return stat;
}
reply_value of(const std::string& data, stat_t stat) { return node{data, stat}; }
reply_value names(std::vector<std::string> all, stat_t stat) { return child_list{std::move(all), stat}; }

/// The nodes shown, as "path=data", parents first.
std::vector<std::string> flat(const tree_snapshot& shown) {
  std::vector<std::string> all;
  const auto add = [&](const auto& self, const cached_node& one, const std::string& path) -> void {
    all.push_back(path + "=" + one.node->data);
    for (const auto& child : one.children) self(self, *child, path + "/" + child->name);
  };
  if (shown.root) add(add, *shown.root, shown.path);
  return all;
}

struct CacheMachine : ::testing::Test {
  std::shared_ptr<cache_view> view;
  machine_script m{make("/n", 0)};

  std::unique_ptr<machine> make(std::string path, std::size_t depth, std::size_t max_nodes = 100,
                                std::size_t in_flight = 100, std::vector<std::string> exclude = {}) {
    view = std::make_shared<cache_view>();
    return std::make_unique<cache_machine>(
        cache_settings{"test", std::move(path), depth, std::move(exclude), max_nodes, in_flight}, view);
  }
  void known() {
    ASSERT_EQ(m.tell(start{}), (lines{"read /n watch"}));
    ASSERT_EQ(m.answer("read", of("x", changed(5, 7))), (lines{"emit 1 7 'fresh'"}));
  }
  /// /t with children a and b, all in one flight.
  void known_tree() {
    m.restart(make("/t", 9));
    ASSERT_EQ(m.tell(start{}), (lines{"read /t watch", "list /t watch"}));
    ASSERT_EQ(m.answer("read /t watch", of("t", changed(1, 1, 3))), lines{});
    ASSERT_EQ(m.answer("list /t watch", names({"b", "a"}, changed(1, 1, 3))),
              (lines{"read /t/a watch", "list /t/a watch", "read /t/b watch", "list /t/b watch"}));
    m.answer("read /t/a", of("a", changed(2)));
    m.answer("list /t/a", names({}, changed(2)));
    m.answer("list /t/b", names({}, changed(3)));
    EXPECT_EQ(view->shown.root, nullptr);
    ASSERT_EQ(m.answer("read /t/b", of("b", changed(3))), (lines{"emit 1 3 'fresh'"}));
    ASSERT_THAT(flat(view->shown), ElementsAre("/t=t", "/t/a=a", "/t/b=b"));
  }
};

TEST_F(CacheMachine, shows_a_node_and_reads_it_again_when_it_changes) {
  known();
  EXPECT_TRUE(view->settled);
  EXPECT_THAT(flat(view->shown), ElementsAre("/n=x"));
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), (lines{"read /n watch"}));
  EXPECT_FALSE(view->settled);
  EXPECT_EQ(view->shown.state, freshness::fresh) << "a notice is not a loss";
  EXPECT_EQ(m.answer("read", of("y", changed(5, 9))), (lines{"emit 1 9 'fresh'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/n=y"));
}

TEST_F(CacheMachine, waits_for_a_node_that_is_not_there) {
  EXPECT_EQ(m.tell(start{}), (lines{"read /n watch"}));
  EXPECT_EQ(m.answer("read", errc::no_node), (lines{"exists /n watch"}));
  EXPECT_EQ(view->shown.state, freshness::suspended) << "it may have come between";
  EXPECT_EQ(m.answer("exists", errc::no_node), (lines{"emit 1 0 'fresh'"}));
  EXPECT_EQ(view->shown.root, nullptr);
  EXPECT_EQ(m.fire("exists", watch_event_type::created), (lines{"read /n watch"}));
  EXPECT_EQ(m.answer("read", of("x", changed(5))), (lines{"emit 1 5 'fresh'"}));
}

TEST_F(CacheMachine, reads_a_node_that_came_between_read_and_exists) {
  m.tell(start{});
  m.answer("read", errc::no_node);
  EXPECT_EQ(m.answer("exists", changed(5)), (lines{"read /n"})) << "its watch is there now";
  EXPECT_EQ(m.answer("read", of("x", changed(5))), (lines{"emit 1 5 'fresh'"}));
}

TEST_F(CacheMachine, follows_a_node_through_its_end_and_return) {
  known();
  EXPECT_EQ(m.fire("read", watch_event_type::removed), (lines{"exists /n watch"}));
  EXPECT_EQ(m.answer("exists", errc::no_node), (lines{"emit 1 7 'fresh'"}));
  EXPECT_EQ(view->shown.root, nullptr);
  m.fire("exists", watch_event_type::created);
  EXPECT_EQ(m.answer("read", of("x", changed(9))), (lines{"emit 1 9 'fresh'"}));
}

TEST_F(CacheMachine, takes_a_node_made_again_for_another_though_its_version_is_the_same) {
  known();
  const auto before = view->shown.root;
  m.fire("read", watch_event_type::removed);
  EXPECT_EQ(m.answer("exists", changed(8)), (lines{"read /n"}));
  EXPECT_EQ(m.answer("read", of("x", changed(8))), (lines{"emit 1 8 'fresh'"}));
  EXPECT_NE(view->shown.root, before);
  EXPECT_EQ(view->shown.root->node->stat.version, before->node->stat.version);
}

// 2^32 writes between two reads, too: the version is the same again.
TEST_F(CacheMachine, a_change_is_one_whatever_becomes_of_the_version) {
  const auto written = [](std::int32_t version, std::int64_t mzxid) {
    auto stat = changed(5, mzxid);
    stat.version = version;
    return stat;
  };
  constexpr auto most = std::numeric_limits<std::int32_t>::max();
  constexpr auto least = std::numeric_limits<std::int32_t>::min();
  m.tell(start{});
  EXPECT_EQ(m.answer("read", of("last", written(most, 7))), (lines{"emit 1 7 'fresh'"}));
  m.fire("read", watch_event_type::data_changed);
  EXPECT_EQ(m.answer("read", of("first", written(least, 8))), (lines{"emit 1 8 'fresh'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/n=first"));
  m.fire("read", watch_event_type::data_changed);
  EXPECT_EQ(m.answer("read", of("same version", written(least, 9))), (lines{"emit 1 9 'fresh'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/n=same version"));
}

TEST_F(CacheMachine, sends_one_exists_if_a_read_and_a_comparison_both_find_a_deletion) {
  m.restart(make("/n", 0, 100, 1));
  known();
  ASSERT_EQ(m.fire("read", watch_event_type::data_changed), (lines{"read /n watch"}));
  m.message(cache_machine::compare_all{});
  ASSERT_EQ(m.answer("read", errc::no_node), (lines{"read /n watch"}));
  ASSERT_EQ(m.answer("read", errc::no_node), (lines{"exists /n watch"}));
  EXPECT_EQ(m.answer("exists", errc::no_node), (lines{"emit 1 7 'fresh'"}));
  EXPECT_EQ(view->shown.root, nullptr);
}

TEST_F(CacheMachine, a_reconnect_suspends_it_until_it_has_compared) {
  known();
  EXPECT_EQ(m.tell(suspended{}), (lines{"emit 1 7 'suspended'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/n=x")) << "history, but the best there is";
  EXPECT_EQ(m.tell(reconnected{}), (lines{"read /n"})) << "its watch is there still";
  EXPECT_EQ(m.answer("read", of("x", changed(5, 7))), (lines{"emit 1 7 'fresh'"}));
}

TEST_F(CacheMachine, an_answer_of_the_time_before_a_reconnect_does_not_make_it_fresh) {
  m.tell(start{});
  m.tell(suspended{});
  EXPECT_EQ(m.tell(reconnected{}), (lines{"read /n watch"}));
  EXPECT_EQ(m.tell(reply{1, of("x", changed(5))}), lines{});
  EXPECT_EQ(m.answer("read /n", of("x", changed(5))), (lines{"emit 1 5 'fresh'"}));
}

TEST_F(CacheMachine, a_new_session_is_fenced_before_it_compares) {
  known();
  EXPECT_EQ(m.tell(session_over{}), (lines{"emit 1 7 'suspended'"}));
  EXPECT_EQ(m.begin_session(0x52), (lines{"fence /n"}));
  EXPECT_EQ(m.answer("fence", errc::connection_loss), (lines{"fence /n"}));
  EXPECT_EQ(m.answer("fence", reply_value()), (lines{"read /n watch"}));
  EXPECT_EQ(m.answer("read", of("x", changed(5, 7))), (lines{"emit 1 7 'fresh'"}));
}

TEST_F(CacheMachine, a_fence_that_is_refused_is_tried_again_later) {
  known();
  m.tell(session_over{});
  m.begin_session(0x52);
  EXPECT_EQ(m.answer("fence", errc::not_read_only), (lines{"emit 1 7 'suspended'", "timer 10000ms"}));
  EXPECT_EQ(view->shown.problem->code(), errc::not_read_only);
  EXPECT_EQ(m.elapse(), (lines{"fence /n"}));
}

TEST_F(CacheMachine, nothing_of_an_old_session_counts_in_the_new_one) {
  known();
  m.fire("read", watch_event_type::data_changed);
  m.tell(session_over{});
  m.begin_session(0x52);
  EXPECT_EQ(m.answer("read", of("old", changed(5, 8))), lines{});
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), lines{});
  m.answer("fence", reply_value());
  EXPECT_EQ(m.answer("read", of("new", changed(5, 9))), (lines{"emit 1 9 'fresh'"}));
}

TEST_F(CacheMachine, as_of_starts_again_where_the_servers_have_lost_history) {
  known();
  m.tell(session_over{});
  m.begin_session(0x52);
  m.answer("fence", reply_value());
  EXPECT_EQ(m.answer("read", of("x", changed(2, 3))), (lines{"emit 1 3 'fresh'"}));
}

TEST_F(CacheMachine, as_of_stays_where_less_is_left_that_tells_it) {
  known();
  m.tell(session_over{});
  m.begin_session(0x52);
  m.answer("fence", reply_value());
  EXPECT_EQ(m.answer("read", errc::no_node), (lines{"exists /n watch"}));
  EXPECT_EQ(m.answer("exists", errc::no_node), (lines{"emit 1 7 'fresh'"}));
}

TEST_F(CacheMachine, a_lost_read_is_asked_for_again) {
  m.tell(start{});
  EXPECT_EQ(m.answer("read", errc::connection_loss), (lines{"read /n watch"}));
  EXPECT_EQ(m.answer("read", errc::throttled), (lines{"read /n watch"}));
}

TEST_F(CacheMachine, an_answer_that_the_session_is_over_settles_nothing) {
  m.tell(start{});
  EXPECT_EQ(m.answer("read", errc::session_lost), lines{});
  EXPECT_FALSE(view->settled);
}

TEST_F(CacheMachine, a_node_that_may_not_be_read_is_a_problem_that_may_pass) {
  m.tell(start{});
  EXPECT_EQ(m.answer("read", errc::no_auth), (lines{"emit report no_auth", "timer 10000ms", "emit 1 0 'fresh'"}));
  EXPECT_EQ(view->shown.problem->code(), errc::no_auth);
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "read /n watch"}));
  EXPECT_EQ(m.answer("read", errc::no_auth), (lines{"emit 1 0 'fresh'"})) << "told once";
  m.elapse();
  EXPECT_EQ(m.answer("read", of("x", changed(5))), (lines{"emit 1 5 'fresh'"}));
  EXPECT_FALSE(view->shown.problem);
}

TEST_F(CacheMachine, ends_with_its_object_and_with_the_client) {
  known();
  EXPECT_EQ(m.tell(cancel{errc::closed}), (lines{"emit failed closed", "finish"}));
  EXPECT_EQ(view->shown.state, freshness::suspended);
  EXPECT_EQ(m.tell(reconnected{}), lines{});
  m.restart(make("/n", 0));
  known();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/n=x")) << "the last that was known";
}

// ---- trees ----------------------------------------------------------------------------------------------------------

TEST_F(CacheMachine, shows_a_tree_when_all_of_it_was_read) { known_tree(); }

TEST_F(CacheMachine, reads_what_was_added_and_drops_what_is_gone) {
  known_tree();
  const auto before = view->shown;
  EXPECT_EQ(m.fire("list /t watch", watch_event_type::children_changed), (lines{"list /t watch"}));
  EXPECT_EQ(m.answer("list /t watch", names({"b", "c"}, changed(1, 1, 5))), (lines{"read /t/c watch", "read /t/a"}));
  EXPECT_EQ(m.answer("read /t/c", of("c", changed(5))), (lines{"list /t/c watch"}));
  EXPECT_EQ(m.answer("list /t/c", names({}, changed(5))), lines{});
  EXPECT_EQ(m.answer("read /t/a", error(errc::no_node)), (lines{"emit 1 5 'fresh'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/t=t", "/t/b=b", "/t/c=c"));
  EXPECT_THAT(flat(before), ElementsAre("/t=t", "/t/a=a", "/t/b=b")) << "a snapshot never changes";
  EXPECT_EQ(view->shown.find("/t/b"), before.find("/t/b")) << "what is the same is shared";
  EXPECT_EQ(view->shown.find("/t")->node->stat.pzxid, 5);
}

TEST_F(CacheMachine, drops_a_child_that_is_gone_with_all_below_it_before_its_parent_tells) {
  known_tree();
  m.fire("list /t/a", watch_event_type::children_changed);
  m.answer("list /t/a", names({"x"}, changed(2, 2, 6)));
  m.answer("read /t/a/x", of("x", changed(6)));
  m.answer("list /t/a/x", names({}, changed(6)));
  ASSERT_NE(view->shown.find("/t/a/x"), nullptr);
  EXPECT_EQ(m.fire("read /t/a watch", watch_event_type::removed), (lines{"read /t/a watch"}));
  EXPECT_EQ(m.answer("read /t/a", errc::no_node), (lines{"emit 1 6 'fresh'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/t=t", "/t/b=b"));
}

TEST_F(CacheMachine, lists_a_child_anew_that_was_made_again) {
  known_tree();
  m.fire("read /t/a", watch_event_type::removed);
  EXPECT_EQ(m.fire("list /t/a", watch_event_type::removed), lines{});
  m.answer("read /t/a", errc::no_node);
  EXPECT_EQ(m.fire("list /t watch", watch_event_type::children_changed), (lines{"list /t watch"}));
  EXPECT_EQ(m.answer("list /t watch", names({"a", "b"}, changed(1, 1, 7))), (lines{"read /t/a watch"}));
  EXPECT_EQ(m.answer("read /t/a", of("a2", changed(7))), (lines{"list /t/a watch"}));
  EXPECT_EQ(m.answer("list /t/a", names({}, changed(7))), (lines{"emit 1 7 'fresh'"}));
}

TEST_F(CacheMachine, compares_a_tree_after_a_reconnect_by_a_list_of_each_node) {
  known_tree();
  m.tell(suspended{});
  EXPECT_EQ(m.tell(reconnected{}), (lines{"list /t"}));
  EXPECT_EQ(m.answer("list /t", names({"a", "b"}, changed(1, 1, 3))), (lines{"list /t/a", "list /t/b"}));
  EXPECT_EQ(m.answer("list /t/a", names({}, changed(2, 8))), (lines{"read /t/a"})) << "its data was changed";
  m.answer("list /t/b", names({}, changed(3)));
  EXPECT_EQ(view->shown.state, freshness::suspended);
  EXPECT_EQ(m.answer("read /t/a", of("A", changed(2, 8))), (lines{"emit 1 8 'fresh'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/t=t", "/t/a=A", "/t/b=b"));
}

TEST_F(CacheMachine, asks_again_where_the_watch_fires_on_which_a_request_has_counted) {
  known_tree();
  m.tell(suspended{});
  m.tell(reconnected{});
  EXPECT_EQ(m.answer("list /t", names({"a", "b"}, changed(1, 1, 3))), (lines{"list /t/a", "list /t/b"}));
  m.fire("list /t/a watch", watch_event_type::removed);
  m.fire("read /t/a watch", watch_event_type::removed);
  EXPECT_EQ(m.answer("list /t/a", names({}, changed(9))), (lines{"list /t/a watch"})) << "it is there again";
}

TEST_F(CacheMachine, a_tree_that_goes_is_an_absent_root) {
  known_tree();
  EXPECT_EQ(m.fire("read /t watch", watch_event_type::removed), (lines{"exists /t watch"}));
  EXPECT_EQ(m.answer("exists", errc::no_node), (lines{"emit 1 3 'fresh'"}));
  EXPECT_EQ(m.fire("list /t watch", watch_event_type::removed), lines{});
  EXPECT_THAT(flat(view->shown), ElementsAre());
  m.fire("exists", watch_event_type::created);
  EXPECT_EQ(m.answer("read /t watch", of("t", changed(9))), (lines{"list /t watch"}));
  EXPECT_EQ(m.answer("list /t watch", names({}, changed(9))), (lines{"emit 1 9 'fresh'"}));
}

TEST_F(CacheMachine, has_no_more_requests_under_way_than_it_may) {
  m.restart(make("/t", 9, 100, 1));
  EXPECT_EQ(m.tell(start{}), (lines{"read /t watch"}));
  EXPECT_EQ(m.answer("read /t", of("t", changed(1))), (lines{"list /t watch"}));
  EXPECT_EQ(m.answer("list /t", names({"a", "b"}, changed(1))), (lines{"read /t/a watch"}));
  EXPECT_EQ(m.answer("read /t/a", of("a", changed(2))), (lines{"list /t/a watch"}));
}

TEST_F(CacheMachine, leaves_out_what_is_too_deep_or_excluded) {
  m.restart(make("/t", 1, 100, 100, {"locks", "/t/b", "/a"}));
  EXPECT_EQ(m.tell(start{}), (lines{"read /t watch", "list /t watch"}));
  m.answer("read /t", of("t", changed(1)));
  EXPECT_EQ(m.answer("list /t", names({"a", "b", "locks"}, changed(1))), (lines{"read /t/a watch"}));
}

TEST_F(CacheMachine, pauses_while_the_tree_is_too_large) {
  m.restart(make("/t", 9, 2));
  m.tell(start{});
  m.answer("read /t", of("t", changed(1)));
  EXPECT_EQ(m.answer("list /t", names({"a", "b"}, changed(1))), (lines{"emit 1 0 'suspended'", "timer 10000ms"}));
  EXPECT_EQ(view->shown.problem->code(), errc::too_large);
  EXPECT_EQ(m.fire("list /t", watch_event_type::children_changed), lines{});
  EXPECT_EQ(m.elapse(), (lines{"read /t", "list /t watch"})) << "the data watch is still pending";
}

TEST_F(CacheMachine, leaves_out_a_node_that_may_not_be_read_and_shows_the_rest) {
  known_tree();
  m.fire("read /t/a", watch_event_type::data_changed);
  EXPECT_EQ(m.answer("read /t/a", errc::no_auth), (lines{"emit report no_auth", "timer 10000ms", "emit 1 3 'fresh'"}));
  EXPECT_THAT(flat(view->shown), ElementsAre("/t=t", "/t/b=b"));
  EXPECT_EQ(view->shown.problem->code(), errc::no_auth);
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "read /t/a watch", "list /t/a"}));
  m.answer("read /t/a", of("a", changed(2)));
  EXPECT_EQ(m.answer("list /t/a", names({}, changed(2))), (lines{"emit 1 3 'fresh'"})) << "no history was lost";
  EXPECT_THAT(flat(view->shown), ElementsAre("/t=t", "/t/a=a", "/t/b=b"));
}

TEST_F(CacheMachine, a_refused_node_that_goes_without_a_word_is_a_problem_until_the_next_round) {
  known_tree();
  m.fire("read /t/a", watch_event_type::data_changed);
  m.answer("read /t/a", errc::no_auth);
  m.tell(suspended{});
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms"}));
  m.tell(reconnected{});
  m.answer("list /t", names({"b"}, changed(1, 1, 8)));
  m.answer("list /t/b", names({}, changed(3)));
  EXPECT_TRUE(view->shown.problem);
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "read /t/a watch", "list /t/a"}));
  m.answer("list /t/a", errc::no_node);
  m.answer("read /t/a", errc::no_node);
  EXPECT_FALSE(view->shown.problem);
  EXPECT_EQ(m.elapse(), lines{});
}

TEST_F(CacheMachine, shows_a_tree_that_never_rests_every_so_many_replies) {
  known_tree();
  m.fire("read /t/b", watch_event_type::data_changed);  // never answered
  std::size_t shown = 0;
  for (std::size_t i = 1; i <= 2 * cache_machine::most_unshown_replies; ++i) {
    m.fire("read /t/a", watch_event_type::data_changed);
    const auto zxid = 10 + static_cast<std::int64_t>(i);
    shown += m.answer("read /t/a", of(std::to_string(i), changed(2, zxid))).size();
  }
  EXPECT_EQ(view->shown.as_of, 3) << "not all up to then is known";
  EXPECT_GE(flat(view->shown)[1], "/t/a=100");
  EXPECT_EQ(shown, 2U);
}

// ---- the fence ------------------------------------------------------------------------------------------------------

TEST(FenceMachine, asks_until_it_is_answered) {
  machine_script m(std::make_unique<write_barrier_machine>("/n"));
  EXPECT_EQ(m.tell(start{}), (lines{"fence /n"}));
  EXPECT_EQ(m.answer("fence", errc::connection_loss), (lines{"fence /n"}));
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.answer("fence", reply_value()), lines{}) << "of the old session";
  EXPECT_EQ(m.begin_session(0x52), (lines{"fence /n"}));
  EXPECT_EQ(m.answer("fence", reply_value()), (lines{"emit 1 0 ''", "finish"}));
}

TEST(FenceMachine, fails_where_it_is_refused_or_given_up) {
  machine_script m(std::make_unique<write_barrier_machine>("/n"));
  m.tell(start{});
  EXPECT_EQ(m.answer("fence", errc::not_read_only), (lines{"emit failed not_read_only", "finish"}));
  m.restart(std::make_unique<write_barrier_machine>("/n"));
  m.tell(start{});
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), (lines{"emit failed timed_out", "finish"}));
  m.restart(std::make_unique<write_barrier_machine>("/n"));
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

}  // namespace cache_machine_test
}  // namespace zkr::recipes::testing

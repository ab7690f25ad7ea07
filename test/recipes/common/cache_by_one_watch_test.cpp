#include <gmock/gmock.h>

#include "recipes/common/cache/cache_machine.hpp"
#include "recipes/support/machine_script.hpp"

// The table in CACHE.md, by one watch.
namespace zkr::recipes::testing {
namespace cache_by_one_watch_test {

using ::testing::ElementsAre;

/// A node with so many children, which were last changed by `pzxid`.
reply_value at(std::int64_t czxid, std::int64_t mzxid, std::int64_t pzxid, int children, const std::string& data = {}) {
  stat_t stat;
  stat.czxid = czxid;
  stat.mzxid = mzxid;
  stat.pzxid = pzxid;
  stat.num_children = children;
  return node{data, stat};
}
reply_value leaf(std::int64_t zxid) { return at(zxid, zxid, zxid, 0); }
reply_value listed(std::vector<std::string> names, const reply_value& of) {
  return child_list{std::move(names), std::get<node>(of).stat};
}

struct cache_by_one_watch_test : ::testing::Test {
  std::shared_ptr<cache_view> view;
  machine_script m{make()};

  std::unique_ptr<machine> make(std::size_t max_nodes = 100, std::size_t in_flight = 100) {
    view = std::make_shared<cache_view>();
    return std::make_unique<cache_machine>(
        cache_settings{"test", "/t", 9, {}, max_nodes, in_flight, cache_watch::whole_tree}, view);
  }
  [[nodiscard]] std::vector<std::string> shown() const {
    std::vector<std::string> all;
    const auto add = [&](const auto& self, const cached_node& one, const std::string& path) -> void {
      all.push_back(path + one.node->data);
      for (const auto& child : one.children) self(self, *child, path + "/" + child->name);
    };
    if (view->shown.root) add(add, *view->shown.root, view->shown.path);
    return all;
  }

  /// /t with children a and b.
  const reply_value root = at(1, 1, 3, 2);
  const lines begins = {"exists /t tree", "timer 10000ms", "read /t", "list /t"};
  void known() {
    ASSERT_EQ(m.tell(start{}), begins);
    ASSERT_EQ(m.answer("exists", reply_value()), lines{});
    ASSERT_EQ(m.answer("read /t", root), lines{});
    ASSERT_EQ(m.answer("list /t", listed({"b", "a"}, root)), (lines{"read /t/a", "read /t/b"}));
    ASSERT_EQ(m.answer("read /t/a", leaf(2)), lines{});
    EXPECT_EQ(view->shown.root, nullptr) << "not all is known";
    ASSERT_EQ(m.answer("read /t/b", leaf(3)), (lines{"emit 1 3 'fresh'"}));
    ASSERT_THAT(shown(), ElementsAre("/t", "/t/a", "/t/b"));
  }
};

TEST_F(cache_by_one_watch_test, backs_off_while_a_read_keeps_failing_and_reports_that_once) {
  known();
  m.fire("exists", watch_event_type::data_changed, "/t/a");
  EXPECT_EQ(m.answer("read /t/a", errc::system_error), (lines{"emit report system_error", "emit 1 3 'suspended'"}));
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "read /t", "list /t"}));
  m.answer("read /t", root);
  EXPECT_EQ(m.answer("list /t", errc::system_error), lines{"emit 1 3 'suspended'"});
  EXPECT_EQ(m.elapse(), lines{"timer 10000ms"});
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "read /t", "list /t"}));
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/a", "/t/b"));
}

TEST_F(cache_by_one_watch_test, lists_again_if_the_listing_has_overtaken_the_read) {
  m.tell(start{});
  m.answer("exists", reply_value());
  EXPECT_EQ(m.answer("list /t", listed({"b", "a"}, root)), lines{"list /t"});
  EXPECT_EQ(m.answer("read /t", root), lines{});
  EXPECT_EQ(m.answer("list /t", listed({"b", "a"}, root)), (lines{"read /t/a", "read /t/b"}));
}

TEST_F(cache_by_one_watch_test, does_not_advance_by_a_read_that_a_later_one_has_overtaken) {
  known();
  m.fire("exists", watch_event_type::data_changed, "/t/a");
  m.fire("exists", watch_event_type::data_changed, "/t/b");
  m.answer("read /t/a", at(2, 4, 2, 0));
  m.fire("exists", watch_event_type::created, "/t/c");
  m.answer("read /t/c", leaf(6));
  m.answer("read /t/b", at(3, 5, 3, 0));
  EXPECT_EQ(view->shown.as_of, 3);
}

TEST_F(cache_by_one_watch_test, reads_each_node_once_and_lists_those_that_have_children) {
  known();
  EXPECT_TRUE(view->settled);
}

TEST_F(cache_by_one_watch_test, reads_what_it_is_told_of_once_however_often) {
  m.restart(make(100, 1));
  m.tell(start{});
  m.answer("exists", reply_value());
  EXPECT_EQ(m.answer("read /t", errc::no_node), (lines{"list /t"}));
  EXPECT_EQ(m.answer("list /t", errc::no_node), (lines{"emit 1 0 'fresh'"})) << "absent, and known to be";
  EXPECT_EQ(m.fire("exists", watch_event_type::created, "/t"), (lines{"read /t"}));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(m.fire("exists", watch_event_type::data_changed, "/t"), lines{});
  EXPECT_EQ(m.answer("read /t", leaf(5)), (lines{"read /t"})) << "once more, for what came after it was asked";
  EXPECT_EQ(m.answer("read /t", leaf(5)), (lines{"emit 1 5 'fresh'"}));
}

TEST_F(cache_by_one_watch_test, follows_children_that_come_and_go) {
  known();
  EXPECT_EQ(m.fire("exists", watch_event_type::created, "/t/c"), (lines{"read /t/c", "read /t"}));
  EXPECT_EQ(view->shown.state, freshness::fresh) << "a notice is not a loss";
  m.answer("read /t/c", at(4, 4, 4, 0, "!"));
  EXPECT_EQ(m.answer("read /t", at(1, 1, 4, 3)), (lines{"emit 1 4 'fresh'"}));
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/a", "/t/b", "/t/c!"));
  const auto before = view->shown.root;
  EXPECT_EQ(m.fire("exists", watch_event_type::removed, "/t/a"), (lines{"read /t/a", "read /t"}));
  EXPECT_EQ(m.answer("read /t/a", errc::no_node), lines{});
  EXPECT_EQ(before->children.size(), 3U) << "what was shown stays";
  EXPECT_EQ(m.answer("read /t", at(1, 1, 5, 2)), (lines{"emit 1 5 'fresh'"}));
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/b", "/t/c!"));
  EXPECT_EQ(view->shown.root->children[1], before->children[2]) << "what is the same is the same object";
}

TEST_F(cache_by_one_watch_test, lists_a_new_node_that_has_children_already) {
  known();
  m.fire("exists", watch_event_type::created, "/t/c");
  m.answer("read /t", at(1, 1, 4, 3));
  const auto parent = at(4, 4, 5, 1);
  EXPECT_EQ(m.answer("read /t/c", parent), (lines{"list /t/c"}));
  EXPECT_EQ(m.answer("list /t/c", listed({"x"}, parent)), (lines{"read /t/c/x"}));
  m.answer("read /t/c/x", leaf(5));
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/a", "/t/b", "/t/c", "/t/c/x"));
}

TEST_F(cache_by_one_watch_test, a_node_made_again_has_none_of_the_children_of_before) {
  known();
  m.fire("exists", watch_event_type::created, "/t");
  EXPECT_EQ(m.answer("read /t", at(7, 7, 7, 0)), (lines{"emit 1 7 'fresh'"}));
  EXPECT_THAT(shown(), ElementsAre("/t"));
}

TEST_F(cache_by_one_watch_test, watches_anew_after_a_reconnect_and_compares_everything_behind_it) {
  known();
  const auto before = view->shown.root;
  EXPECT_EQ(m.tell(suspended{}), (lines{"emit 1 3 'suspended'"}));
  EXPECT_EQ(m.tell(reconnected{}), (lines{"exists /t tree", "read /t", "list /t"}));
  m.answer("exists", reply_value());
  m.answer("read /t", root);
  EXPECT_EQ(m.answer("list /t", listed({"a", "b"}, root)), (lines{"read /t/a", "read /t/b"}));
  m.answer("read /t/a", leaf(2));
  EXPECT_EQ(m.answer("read /t/b", leaf(3)), (lines{"emit 1 3 'fresh'"}));
  EXPECT_EQ(view->shown.root, before) << "nothing has changed";
}

TEST_F(cache_by_one_watch_test, an_event_of_a_watch_of_before_says_nothing) {
  known();
  m.tell(suspended{});
  m.tell(reconnected{});
  constexpr tag first_watch = 1;
  EXPECT_EQ(m.tell(watch_fired{first_watch, watch_event_type::removed, "/t/a"}), lines{}) << "the comparison covers it";
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/a", "/t/b"));
}

TEST_F(cache_by_one_watch_test, confirms_the_deletion_of_its_root_with_a_read) {
  known();
  EXPECT_EQ(m.fire("exists", watch_event_type::removed, "/t"), lines{"read /t"});
  EXPECT_EQ(m.answer("read /t", errc::no_node), lines{"emit 1 3 'fresh'"});
  EXPECT_EQ(view->shown.root, nullptr);
}

TEST_F(cache_by_one_watch_test, uses_one_shot_watches_after_any_rejection_of_the_recursive_watch) {
  m.tell(start{});
  EXPECT_EQ(m.answer("exists", errc::marshalling_error), (lines{"read /t watch", "list /t watch"}));
}

TEST_F(cache_by_one_watch_test, is_suspended_until_it_has_replaced_a_watch_that_was_withdrawn) {
  known();
  EXPECT_EQ(m.answer("exists", errc::unsupported), (lines{"read /t watch", "list /t watch", "emit 1 3 'suspended'"}));
}

TEST_F(cache_by_one_watch_test, a_new_session_begins_behind_a_fence) {
  known();
  m.tell(suspended{});
  m.tell(session_over{});
  EXPECT_EQ(m.tell(session_begun{}), (lines{"fence /t"}));
  EXPECT_EQ(m.lose("fence"), (lines{"fence /t"}));
  EXPECT_EQ(m.answer("fence", reply_value()), (lines{"exists /t tree", "read /t", "list /t"}));
}

TEST_F(cache_by_one_watch_test, leaves_out_what_it_may_not_read_and_asks_again) {
  known();
  m.fire("exists", watch_event_type::data_changed, "/t/a");
  EXPECT_EQ(m.answer("read /t/a", errc::no_auth), (lines{"emit report no_auth", "emit 1 3 'fresh'"}));
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/b"));
  EXPECT_EQ(view->shown.problem->code(), errc::no_auth);
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "read /t/a", "exists /t", "exists /t/b"}));
  m.answer("read /t/a", leaf(2));
  m.answer("exists /t", std::get<node>(root).stat);
  m.answer("exists /t/b", std::get<node>(leaf(3)).stat);
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/a", "/t/b"));
  EXPECT_FALSE(view->shown.problem);
}

// Servers tell nobody of a change while he may not read the node.
TEST_F(cache_by_one_watch_test, finds_in_rounds_what_it_was_not_told) {
  known();
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "exists /t", "exists /t/a"}));
  m.answer("exists /t", std::get<node>(root).stat);
  EXPECT_EQ(m.answer("exists /t/a", std::get<node>(leaf(9)).stat), (lines{"read /t/a"}));
  EXPECT_EQ(m.answer("read /t/a", at(2, 9, 2, 0, "!")), (lines{"emit 1 9 'fresh'"}));
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/a!", "/t/b"));
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "exists /t", "exists /t/b"}));
  EXPECT_EQ(m.answer("exists /t", std::get<node>(at(1, 1, 10, 3)).stat), (lines{"read /t"})) << "a child has come";
  EXPECT_EQ(m.answer("read /t", at(1, 1, 10, 3)), (lines{"list /t"}));
  EXPECT_EQ(m.answer("list /t", listed({"a", "b", "c"}, at(1, 1, 10, 3))), (lines{"read /t/c"}));
}

TEST_F(cache_by_one_watch_test, rounds_come_by_every_node) {
  m.restart(make(1000, 1000));
  m.tell(start{});
  std::vector<std::string> names;
  for (int i = 100; i < 150; ++i) names.push_back(std::to_string(i));
  const auto parent = at(1, 1, 1, 50);
  m.answer("exists", reply_value());
  m.answer("read /t", parent);
  m.answer("list /t", listed(names, parent));
  for (const auto& name : names) m.answer("read /t/" + name, leaf(1));
  std::vector<std::string> looked;
  for (std::size_t round = 0; round < cache_machine::least_rounds; ++round) {
    for (const auto& line : m.elapse()) {
      if (!line.starts_with("exists ")) continue;
      const bool is_root = line == "exists /t";
      if (!is_root) looked.push_back(line.substr(7));
      m.answer(line, std::get<node>(is_root ? parent : leaf(1)).stat);
    }
  }
  ASSERT_EQ(looked.size(), 50U);
  EXPECT_EQ(looked.front(), "/t/100");
  EXPECT_EQ(looked.back(), "/t/149");
  EXPECT_TRUE(std::is_sorted(looked.begin(), looked.end()));
}

TEST_F(cache_by_one_watch_test, goes_on_by_one_shots_where_there_is_no_such_watch) {
  m.tell(start{});
  EXPECT_EQ(m.answer("exists", errc::unsupported), (lines{"read /t watch", "list /t watch"}));
  m.answer("read", leaf(1));
  EXPECT_EQ(m.answer("list", listed({}, leaf(1))), (lines{"emit 1 1 'fresh'"}));
}

TEST_F(cache_by_one_watch_test, pauses_while_there_are_more_nodes_than_it_may_follow) {
  m.restart(make(2));
  m.tell(start{});
  m.answer("exists", reply_value());
  m.answer("read /t", root);
  EXPECT_EQ(m.answer("list /t", listed({"a", "b"}, root)), lines{"emit 1 0 'suspended'"});
  EXPECT_EQ(view->shown.problem->code(), errc::too_large);
  m.restart(make(3));
  known();
  m.fire("exists", watch_event_type::created, "/t/c");
  EXPECT_EQ(m.answer("read /t/c", leaf(4)), lines{"emit 1 3 'suspended'"});
  EXPECT_EQ(m.fire("exists", watch_event_type::created, "/t/d"), lines{});
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "read /t", "list /t"})) << "the watch is still set";
}

TEST_F(cache_by_one_watch_test, keeps_a_deleted_znode_until_its_replacement_is_read) {
  known();
  m.fire("exists", watch_event_type::data_changed, "/t/a");
  m.fire("exists", watch_event_type::created, "/t/c");
  EXPECT_EQ(m.answer("read /t/a", errc::no_node), lines{"read /t/a"}) << "this read is ahead of the replacement's";
  m.answer("read /t/c", leaf(4));
  m.answer("read /t", at(1, 1, 5, 2));
  m.answer("read /t/a", errc::no_node);
  EXPECT_THAT(shown(), ElementsAre("/t", "/t/b", "/t/c"));
}

TEST_F(cache_by_one_watch_test, runs_one_comparison_for_all_that_ask_during_another) {
  known();
  const lines compares{"read /t", "list /t", "emit 2 0 ''"};
  const lines again{"read /t", "list /t", "emit 1 3 'fresh'", "emit 2 0 ''"};
  EXPECT_EQ(m.message(cache_machine::compare_all{}), compares);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(m.message(cache_machine::compare_all{}), lines{});
  for (const bool is_last : {false, true}) {
    m.answer("read /t", root);
    m.answer("list /t", listed({"a", "b"}, root));
    m.answer("read /t/a", leaf(2));
    EXPECT_EQ(m.answer("read /t/b", leaf(3)), is_last ? lines{"emit 1 3 'fresh'"} : again);
  }
}

}  // namespace cache_by_one_watch_test
}  // namespace zkr::recipes::testing

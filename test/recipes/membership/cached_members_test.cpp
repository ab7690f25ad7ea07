#include <chrono>

#include "recipes/common/cache/member_watch.hpp"
#include "recipes/support/machine_script.hpp"

// The table in CACHE.md, of a directory of members.
namespace zkr::recipes::testing {
namespace cached_members_test {

using namespace std::chrono_literals;

const std::string list = "list /g";
const lines seen_again = {"emit 1 20 'fresh'"};
const lines begins = {"exists /g tree", "timer 10000ms", "list /g watch"};

stat_t changed(std::int64_t czxid, std::int64_t mzxid = 0) { return stat_of(7, czxid, 0, mzxid); }
reply_value data(std::string text, std::int64_t czxid, std::int64_t mzxid = 0) {
  return node{std::move(text), changed(czxid, mzxid)};
}
reply_value of(int members) {
  auto stat = stat_of(0, 5);
  stat.num_children = members;
  return node{{}, stat};
}
reply_value listed(std::vector<std::string> all) {
  const auto stat = std::get<node>(of(static_cast<int>(all.size()))).stat;
  return child_list{std::move(all), stat};
}

struct cached_members : ::testing::Test {
  std::shared_ptr<cache_view> view;
  machine_script m{make(cache_watch::whole_tree)};

  std::unique_ptr<machine> make(cache_watch by) {
    view = std::make_shared<cache_view>();
    return std::make_unique<cache_machine>(members_in("/g", by), view);
  }
  void once() { m.restart(make(cache_watch::nothing)); }
  [[nodiscard]] std::string text() const {
    std::string all;
    const auto now = members_of(view->shown);
    for (const auto& one : now.members) all += one.id + "=" + one.data + "@" + std::to_string(one.czxid) + " ";
    return all + std::string(to_string(now.freshness));
  }
  void two_members() {
    EXPECT_EQ(m.tell(start{}), begins);
    m.answer("exists", reply_value());
    EXPECT_EQ(m.answer("list", listed({"b", "a"})), (lines{"read /g/a", "read /g/b"}));
    EXPECT_EQ(m.answer("read /g/a", data("1", 10)), lines{});
    EXPECT_EQ(text(), "suspended") << "not before all are read";
    EXPECT_EQ(m.answer("read /g/b", data("2", 20)), seen_again);
    EXPECT_EQ(text(), "a=1@10 b=2@20 fresh");
  }
};

TEST_F(cached_members, are_listed_and_read_behind_one_watch) { two_members(); }

TEST_F(cached_members, are_read_when_they_come_or_change) {
  two_members();
  EXPECT_EQ(m.fire("exists", watch_event_type::created, "/g/c"), (lines{"read /g/c", "read /g"}));
  m.answer("read /g/c", data("3", 30));
  EXPECT_EQ(m.answer("read /g", of(3)), lines{"emit 1 30 'fresh'"});
  EXPECT_EQ(m.fire("exists", watch_event_type::data_changed, "/g/a"), lines{"read /g/a"});
  EXPECT_EQ(m.answer("read /g/a", data("x", 10, 40)), lines{"emit 1 40 'fresh'"});
  EXPECT_EQ(m.fire("exists", watch_event_type::removed, "/g/b"), (lines{"read /g/b", "read /g"}));
  m.answer("read /g/b", error(errc::no_node));
  EXPECT_EQ(m.answer("read /g", of(2)), lines{"emit 1 40 'fresh'"});
  EXPECT_EQ(text(), "a=x@10 c=3@30 fresh");
  EXPECT_EQ(m.fire("exists", watch_event_type::created, "/g/c/deeper"), lines{}) << "nobody asked for that";
}

TEST_F(cached_members, without_a_directory_nobody_is_one) {
  m.tell(start{});
  m.answer("exists", reply_value());
  EXPECT_EQ(m.answer("list", errc::no_node), lines{"emit 1 0 'fresh'"});
  EXPECT_EQ(text(), "fresh");
  EXPECT_EQ(m.fire("exists", watch_event_type::created, "/g"), lines{"read /g"});
  EXPECT_EQ(m.answer("read /g", of(0)), lines{"list /g watch"});
  EXPECT_EQ(m.answer("list", listed({})), lines{"emit 1 5 'fresh'"});
}

TEST_F(cached_members, a_large_group_has_a_child_watch_only_while_a_member_is_unreadable) {
  m.tell(start{});
  m.answer("exists", reply_value());
  std::vector<std::string> ids;
  for (std::size_t i = 0; i <= cache_machine::most_listed_members; ++i) ids.push_back(std::to_string(1000 + i));
  auto pending = m.answer("list", listed(ids));
  for (std::size_t i = 0; i < ids.size(); ++i) {
    for (auto& more : m.answer(pending.at(i), data("", 20))) pending.push_back(std::move(more));
  }
  EXPECT_EQ(m.fire("list", watch_event_type::children_changed), lines{list});
  EXPECT_EQ(m.answer(list, listed(ids)), seen_again);
  m.fire("exists", watch_event_type::data_changed, "/g/1000");
  EXPECT_EQ(m.answer("read /g/1000", errc::no_auth).back(), "list /g watch");
}

TEST_F(cached_members, stay_while_the_connection_is_lost_and_are_compared_afterwards) {
  two_members();
  EXPECT_EQ(m.tell(suspended{}), lines{"emit 1 20 'suspended'"});
  EXPECT_EQ(text(), "a=1@10 b=2@20 suspended");
  EXPECT_EQ(m.tell(reconnected{}), (lines{"exists /g tree", list}));
  m.answer("exists", reply_value());
  EXPECT_EQ(m.answer("list", listed({"a", "b"})), (lines{"read /g/a", "read /g/b"}));
  m.answer("read /g/a", data("x", 10, 40));
  EXPECT_EQ(text(), "a=1@10 b=2@20 suspended") << "not all that has changed is read yet";
  m.answer("read /g/b", data("2", 20));
  EXPECT_EQ(text(), "a=x@10 b=2@20 fresh");
}

TEST_F(cached_members, may_have_data_that_cannot_be_read) {
  m.tell(start{});
  m.answer("exists /g", reply_value());
  m.answer("list", listed({"a"}));
  EXPECT_EQ(m.answer("read", error(errc::no_auth, "get", "/g/a")), (lines{"emit report no_auth", "exists /g/a"}));
  EXPECT_EQ(m.answer("exists /g/a", changed(10)), lines{"emit 1 10 'fresh'"});
  EXPECT_EQ(text(), "a=@10 fresh");
  EXPECT_EQ(members_of(view->shown).problem.value().path(), "/g/a");
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", "exists /g", "exists /g/a"})) << "it is not tried again for no reason";
}

TEST_F(cached_members, stay_where_their_directory_cannot_be_listed_any_more) {
  two_members();
  m.tell(suspended{});
  m.tell(reconnected{});
  m.answer("exists", reply_value());
  EXPECT_EQ(m.answer("list", errc::no_auth), (lines{"emit report no_auth", "emit 1 20 'fresh'"}));
  EXPECT_EQ(text(), "a=1@10 b=2@20 suspended");
  EXPECT_EQ(members_of(view->shown).problem->code(), errc::no_auth);
  EXPECT_EQ(m.elapse(), (lines{"timer 10000ms", list, "exists /g", "exists /g/a"}));
  m.answer("exists /g", std::get<node>(of(2)).stat);
  m.answer("exists /g/a", changed(10));
  m.answer("list", listed({"a", "b"}));
  m.answer("read /g/a", data("1", 10));
  m.answer("read /g/b", data("2", 20));
  EXPECT_EQ(text(), "a=1@10 b=2@20 fresh");
}

TEST_F(cached_members, by_one_shots_each_has_a_watch) {
  m.tell(start{});
  EXPECT_EQ(m.answer("exists", errc::unsupported), lines{"list /g watch"});
  EXPECT_EQ(m.answer("list", listed({"a"})), lines{"read /g/a watch"});
  EXPECT_EQ(m.answer("read", data("1", 10)), lines{"emit 1 10 'fresh'"});
  EXPECT_EQ(m.fire("list", watch_event_type::children_changed), lines{"list /g watch"});
  EXPECT_EQ(m.answer("list", listed({"a", "b"})), lines{"read /g/b watch"});
  EXPECT_EQ(m.answer("read", data("2", 20)), seen_again);
}

TEST_F(cached_members, once_they_are_read_without_watches) {
  once();
  EXPECT_EQ(m.tell(start{}), lines{list});
  EXPECT_EQ(m.answer("list", listed({"a"})), lines{"read /g/a"});
  EXPECT_EQ(m.answer("read", data("1", 10)), (lines{"emit 1 10 'fresh'", "finish"}));
}

TEST_F(cached_members, once_a_refused_list_is_the_answer) {
  once();
  m.tell(start{});
  EXPECT_EQ(m.answer("list", errc::no_auth), (lines{"timer 10000ms", "emit 1 0 'fresh'", "finish"}));
  EXPECT_EQ(view->shown.problem->code(), errc::no_auth);
}

TEST(MemberDifferences, are_by_id_and_czxid) {
  const std::vector<member> before = {{"a", "1", 10, 10}, {"b", "2", 20, 20}, {"c", "3", 30, 30}, {"e", "", 50, 50}};
  const std::vector<member> now = {{"b", "2", 60, 60}, {"c", "x", 30, 61}, {"d", "", 62, 62}, {"e", "", 50, 50}};
  std::string text;
  for (const auto& one : differences(before, now)) text += std::string(to_string(one.what)) + " " + one.who.id + " ";
  EXPECT_EQ(text, "left a bounced b updated c joined d ");
  EXPECT_EQ(differences({}, now).size(), 4U);
  EXPECT_EQ(differences(now, {}).size(), 4U);
  EXPECT_TRUE(differences(now, now).empty());
}

}  // namespace cached_members_test
}  // namespace zkr::recipes::testing

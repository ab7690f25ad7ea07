#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <mutex>

#include "recipes/support/with_any_server.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"

// Persistent nodes and groups with real threads and libzookeeper, on the bundled server; run-on-apache runs the same
// program with Apache's.
namespace zkr::testing {
namespace registration_integration_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const duration session_timeout = 1s * time_factor();

struct Registered : with_any_server {
  Registered() : with_any_server({.session_timeout = session_timeout, .default_acl = open_acl()}) {}

  /// Ends a client's session behind its back, as its time-out would: another client takes it, and closes it. (The first may
  /// take it back before that: then once more.)
  static void end_session_of(const client& whom) {
    const auto before = whom.session().generation;
    const auto ticket = whom.ticket();  // once: the next may be of the next session already
    ASSERT_TRUE(ticket);
    EXPECT_TRUE(eventually([&] {
      auto thief = client::connect({.hosts = server_under_test(), .resume = *ticket});
      if (thief) thief->close();
      return whom.session().generation != before;
    }));
  }
  [[nodiscard]] std::string path() const { return folder + "/group/n"; }
};

TEST_F(Registered, makes_the_node_with_its_parents_and_removes_it) {
  auto kept = persistent_node(one, {.path = path(), .data = "me"}).start().value();
  const auto read = two.get(path()).value();
  EXPECT_EQ(read.data, "me");
  EXPECT_EQ(read.stat.ephemeral_owner, one.session().id);
  EXPECT_EQ(kept.status().presence, presence::present);
  EXPECT_EQ(kept.status().czxid, read.stat.czxid);
  EXPECT_EQ(kept.path(), path());
  kept.remove().value();
  EXPECT_EQ(code_of(two.get(path())), errc::no_node);
  EXPECT_EQ(kept.status().presence, presence::ended);
  EXPECT_EQ(code_of(kept.remove()), errc::cancelled) << "it had ended before";
  EXPECT_EQ(code_of(kept.set_data("x")), errc::closed);
}

TEST_F(Registered, is_made_again_after_a_deletion_and_in_a_new_session) {
  auto kept = persistent_node(one, {.path = path(), .data = "me"}).start().value();
  const auto first = kept.status().czxid;
  two.remove(path()).value();
  ASSERT_TRUE(eventually([&] { return kept.status().czxid > first; }));
  const auto second = kept.status().czxid;
  end_session_of(one);
  ASSERT_TRUE(eventually([&] { return kept.status().czxid > second; }));
  EXPECT_EQ(two.get(path()).value().stat.ephemeral_owner, one.session().id);
  EXPECT_GE(one.session().generation, 2U);
}

TEST_F(Registered, new_data_are_there_when_set_data_returns) {
  auto kept = persistent_node(one, {.path = path(), .data = "a"}).start().value();
  kept.set_data("b").value();
  EXPECT_EQ(two.get(path()).value().data, "b");
  EXPECT_EQ(code_of(kept.set_data(std::string(2'000'000, 'x'))), errc::too_large);
  two.remove(path()).value();
  ASSERT_TRUE(eventually([&] { return two.get(path()).has_value(); })) << "made again, with the data before those";
  EXPECT_EQ(two.get(path()).value().data, "b");
}

TEST_F(Registered, waits_for_another_or_gives_way) {
  auto other = persistent_node(one, {.path = path()}).start().value();
  const auto refused = persistent_node(two, {.path = path(), .rival = rival_node::fail}).start();
  ASSERT_EQ(code_of(refused), errc::node_exists);
  EXPECT_THAT(refused.error().message(), HasSubstr("held by session 0x"));
  EXPECT_EQ(code_of(persistent_node(two, {.path = path()}).start({.timeout = 100ms})), errc::timed_out);

  auto waiting = std::async(std::launch::async, [&] { return persistent_node(two, {.path = path()}).start(); });
  other.remove().value();
  const auto kept = waiting.get().value();
  EXPECT_EQ(two.get(path()).value().stat.ephemeral_owner, two.session().id);
}

TEST_F(Registered, two_of_one_client_wait_for_each_other) {
  auto first = persistent_node(one, {.path = path()}).start().value();
  auto waiting = std::async(std::launch::async, [&] { return persistent_node(one, {.path = path()}).start(); });
  EXPECT_EQ(waiting.wait_for(100ms), std::future_status::timeout);
  const auto czxid = first.status().czxid;
  first = {};
  const auto second = waiting.get().value();
  EXPECT_GT(second.status().czxid, czxid);
}

TEST_F(Registered, persistent_outlives_its_session_and_is_shared) {
  std::optional<registration> kept =
      persistent_node(one, {.path = path(), .data = "a", .mode = create_mode::persistent}).start().value();
  const auto also =
      persistent_node(two, {.path = path(), .data = "b", .mode = create_mode::persistent}).start().value();
  EXPECT_EQ(two.get(path()).value().stat.ephemeral_owner, 0);
  ASSERT_TRUE(eventually([&] { return two.get(path()).value().data == "b"; }));
  const auto first = also.status().czxid;
  kept.reset();
  ASSERT_TRUE(eventually([&] { return also.status().czxid > first; })) << "the other makes it again";
}

TEST_F(Registered, takes_acls_from_the_options) {
  const acl_list world_reads = {{perms::all, "world", "anyone"}};
  const acl_list parents = {{perms::all & ~perms::admin, "world", "anyone"}};
  const auto kept = persistent_node(one, {.path = path(), .acl = world_reads, .parent_acl = parents}).start().value();
  EXPECT_EQ(two.get_acl(path()).value().acl, world_reads);
  EXPECT_EQ(two.get_acl(folder + "/group").value().acl, parents);
  EXPECT_EQ(code_of(persistent_node(one, {.path = folder + "/denied", .acl = {{perms::all, "digest", "x:y"}}}).start()),
            errc::no_auth)
      << "a node that we may not read cannot be kept";
  EXPECT_TRUE(eventually([&] { return code_of(two.exists(folder + "/denied")) == errc::no_node; }));
}

TEST_F(Registered, refuses_what_makes_no_sense) {
  EXPECT_EQ(code_of(persistent_node(one, {.path = "/"}).start()), errc::invalid_path);
  EXPECT_EQ(code_of(persistent_node(one, {.path = "x"}).start()), errc::invalid_path);
  EXPECT_EQ(code_of(persistent_node(one, {.path = path(), .mode = create_mode::container}).start()),
            errc::invalid_argument);
  EXPECT_EQ(code_of(membership(one, {.path = folder}).join("a/b")), errc::invalid_path);
  EXPECT_EQ(code_of(membership(one, {.path = folder}).join("")), errc::invalid_path);
  one.close();
  EXPECT_EQ(code_of(persistent_node(one, {.path = path()}).start()), errc::closed);
}

TEST_F(Registered, refuses_a_resumed_session_until_it_is_adopted) {
  auto resumed = client::connect(
                     {.hosts = server_under_test(), .session_timeout = session_timeout, .resume = one.ticket().value()})
                     .value();
  EXPECT_EQ(code_of(persistent_node(resumed, {.path = path()}).start()), errc::invalid_state);
  resumed.adopt_session();
  EXPECT_TRUE(persistent_node(resumed, {.path = path()}).start());
}

// ---- groups ---------------------------------------------------------------------------------------------------------

struct Members : Registered {
  membership group_of(const client& on) { return {on, {.path = folder + "/group"}}; }
};

TEST_F(Members, members_are_listed_with_their_data) {
  EXPECT_THAT(group_of(one).members().value(), IsEmpty());
  const auto b = group_of(two).join("b", "2").value();
  const auto a = group_of(one).join("a", "1").value();
  const auto all = group_of(one).members().value();
  ASSERT_EQ(all.size(), 2U);
  EXPECT_EQ(all[0], (member{"a", "1", a.status().czxid, a.status().czxid}));
  EXPECT_EQ(all[1], (member{"b", "2", b.status().czxid, b.status().czxid}));
}

TEST_F(Members, a_view_follows_and_ends_with_its_handle) {
  std::mutex mutex;
  std::vector<std::string> told;
  auto view = group_of(one).observe([&](const member_change& change) {
    const std::scoped_lock lock(mutex);
    for (const auto& event : change.events) told.push_back(std::string(to_string(event.what)) + " " + event.who.id);
  });
  const auto heard = [&](const std::string& what) {
    return eventually([&] {
      const std::scoped_lock lock(mutex);
      return !told.empty() && told.back() == what;
    });
  };
  auto member = group_of(two).join("a", "1").value();
  ASSERT_TRUE(heard("joined a"));
  EXPECT_EQ(view.members().members.front().czxid, member.status().czxid);
  member.set_data("2").value();
  ASSERT_TRUE(heard("updated a"));
  end_session_of(two);
  ASSERT_TRUE(eventually([&] {
    const auto now = view.members();
    return now.members.size() == 1 && now.members.front().czxid > 0 &&
           now.members.front().czxid == member.status().czxid && now.freshness == freshness::fresh;
  }));
  member = {};
  ASSERT_TRUE(heard("left a"));
  view = {};
  const auto again = group_of(two).join("b").value();
  EXPECT_TRUE(heard("left a"));
}

TEST_F(Members, a_join_gives_way_where_it_shall) {
  const auto first = group_of(one).join("a").value();
  membership impatient(two, {.path = folder + "/group", .rival = rival_node::fail});
  EXPECT_EQ(code_of(impatient.join("a")), errc::node_exists);
}

TEST_F(Members, the_groups_directory_has_its_acl) {
  const acl_list parents = {{perms::all & ~perms::admin, "world", "anyone"}};
  const auto first = membership(one, {.path = folder + "/group", .parent_acl = parents}).join("a").value();
  EXPECT_EQ(two.get_acl(folder + "/group").value().acl, parents);
}

TEST_F(Members, members_that_may_not_be_read_are_members) {
  const membership secret(two, {.path = folder + "/group", .acl = {{perms::all, "auth", ""}}});
  two.add_auth("digest", "user:password").value();
  const auto hidden = membership(secret).join("hidden", "secret").value();
  const auto all = group_of(one).members().value();
  ASSERT_EQ(all.size(), 1U);
  EXPECT_EQ(all[0].id, "hidden");
  EXPECT_EQ(all[0].data, "");
  EXPECT_EQ(all[0].czxid, since_3_8_4() ? 0 : hidden.status().czxid);  // those servers hide the stat
  EXPECT_FALSE(all[0].readable);
}

TEST_F(Members, a_thousand_members_are_seen) {
  // With a sanitizer on a busy machine, a thousand joins can keep the scheduler busy for longer than the session lasts.
  const auto count = static_cast<std::size_t>(1000 / time_factor());
  std::vector<registration> all;
  std::mutex mutex;
  for (std::size_t i = 0; i < count; ++i) {
    group_of(two).async_join(std::to_string(i), "", [&](result<registration> joined) {
      const std::scoped_lock lock(mutex);
      all.push_back(std::move(joined).value());
    });
  }
  const auto view = group_of(one).observe({});
  ASSERT_TRUE(eventually([&] {
    const auto now = view.members();
    return now.members.size() == count && now.freshness == freshness::fresh;
  }));
  ASSERT_TRUE(eventually([&] {
    const std::scoped_lock lock(mutex);
    return all.size() == count;
  }));
  two.close();
  ASSERT_TRUE(eventually([&] { return view.members().members.empty(); }));
}

}  // namespace registration_integration_test
}  // namespace zkr::testing

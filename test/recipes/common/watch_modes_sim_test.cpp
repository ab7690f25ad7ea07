#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "sim/profile_name.hpp"
#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

// Caches, member lists and subscriptions that share paths in one client, on every server profile.
namespace zkr::testing {
namespace watch_modes_test {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

/// Enough for many round trips, and much less than the interval of any periodic check.
constexpr duration promptly = 200ms;

using contents = std::map<std::string, std::string>;

void flatten(const cached_node& one, const std::string& path, contents& into) {
  into[path] = one.node->data;
  for (const auto& child : one.children) flatten(*child, path + "/" + child->name, into);
}

contents contents_of(const tree_snapshot& shown) {
  contents all;
  if (shown.root) flatten(*shown.root, shown.path, all);
  return all;
}

std::vector<std::string> ids_of(const std::vector<member>& members) {
  std::vector<std::string> all;
  all.reserve(members.size());
  for (const auto& one : members) all.push_back(one.id);
  return all;
}

struct watch_modes : ::testing::TestWithParam<server_compatibility> {
  simulation world{{.compatibility = GetParam()}};
  client writer = connect({.session_timeout = 4s, .auth = {{"digest", "writer:secret"}}, .default_acl = open_acl()});
  client reader = connect({.session_timeout = 4s});
  const create_options only_for_writer{.acl = creator_all_acl()};
  const create_options hidden_member{.mode = create_mode::ephemeral, .acl = creator_all_acl()};

  client connect(client_options options) {
    auto made = world.add_process().connect(std::move(options)).value();
    EXPECT_TRUE(world.run_until([&] { return made.session().state == session_state::connected; }));
    return made;
  }
  void create(const std::string& path, const std::string& data = {}, const create_options& how = {}) {
    ASSERT_TRUE(wait_for<created>(world, [&](auto done) { writer.async_create(path, data, how, std::move(done)); }));
  }
  void set(const std::string& path, const std::string& data) {
    ASSERT_TRUE(
        wait_for<stat_t>(world, [&](auto done) { writer.async_set(path, data, any_version, std::move(done)); }));
  }
  void remove(const std::string& path) {
    ASSERT_TRUE(wait_for<void>(world, [&](auto done) { writer.async_remove(path, any_version, std::move(done)); }));
  }
  void hide(const std::string& path) {
    ASSERT_TRUE(wait_for<void>(
        world, [&](auto done) { writer.async_set_acl(path, creator_all_acl(), any_version, std::move(done)); }));
  }
  template <typename Cache>
  result<void> start(Cache& cache) {
    return wait_for<void>(world, [&](auto done) { cache.async_start(std::move(done)); });
  }
  result<void> refresh(tree_cache& cache) {
    return wait_for<void>(world, [&](auto done) { cache.async_refresh(std::move(done)); });
  }
  subscription count_children(const std::string& path, std::size_t& into) {
    return reader.watch_children(path, [&into](const children_change& now) {
      if (now.children) into = now.children->names.size();
    });
  }
  member_view loaded_view(const std::string& path) {
    auto view = membership(reader, {.path = path}).observe({});
    EXPECT_TRUE(world.run_until([&] { return view.members().freshness == freshness::fresh; }));
    return view;
  }
  [[nodiscard]] contents stored(const std::string& root) const {
    contents all;
    for (const auto& path : world.nodes(root)) all[path] = world.find(path).value_or(node()).data;
    return all;
  }
};

TEST_P(watch_modes, child_watches_work_after_a_tree_cache_of_the_same_path_has_ended) {
  create("/p");
  {
    tree_cache ended(reader, {.path = "/p"});
    ASSERT_TRUE(start(ended));
  }
  std::size_t children = 0;
  const auto watching = count_children("/p", children);
  tree_cache shallow(reader, {.path = "/p", .max_depth = 1});
  ASSERT_TRUE(start(shallow));
  transaction both;
  both.set("/p", "new").create("/p/a", "");
  writer.async_commit(std::move(both), {});
  world.run_for(promptly);
  EXPECT_EQ(children, 1U);
  EXPECT_EQ(contents_of(*std::shared_ptr(shallow.snapshot())), stored("/p"));
}

TEST_P(watch_modes, refresh_finds_what_was_changed_while_it_was_unreadable_and_the_cache_follows_it_afterwards) {
  for (const char* path : {"/p", "/p/a", "/p/d", "/p/d/old"}) create(path, "old");
  tree_cache whole(reader, {.path = "/p"});
  tree_cache shallow(reader, {.path = "/p", .max_depth = 2});
  node_cache single(reader, {.path = "/p/a"});
  ASSERT_TRUE(start(whole) && start(shallow) && start(single));
  const auto expect_current = [&] {
    EXPECT_EQ(contents_of(*std::shared_ptr(whole.snapshot())), stored("/p"));
    EXPECT_EQ(contents_of(*std::shared_ptr(shallow.snapshot())), stored("/p"));
    const auto now = single.snapshot();
    EXPECT_EQ(now.node->data, stored("/p").at("/p/a"));
  };
  for (const char* path : {"/p/a", "/p/d", "/p/d/old"}) hide(path);
  set("/p/a", "new");
  remove("/p/d/old");
  create("/p/d/new");
  for (const char* path : {"/p/a", "/p/d"}) writer.async_set_acl(path, open_acl(), any_version, {});
  world.run_for(promptly);
  ASSERT_TRUE(refresh(whole) && refresh(shallow));
  ASSERT_TRUE(wait_for<void>(world, [&](auto done) { single.async_refresh(std::move(done)); }));
  expect_current();
  set("/p/a", "newer");
  create("/p/d/newer");
  world.run_for(promptly);
  expect_current();
}

TEST_P(watch_modes, a_cache_that_ends_leaves_no_recursive_watch_on_the_server) {
  std::optional<tree_cache> cache(std::in_place, reader, tree_cache_options{.path = "/p"});
  ASSERT_TRUE(start(*cache));
  cache.reset();
  world.run_for(promptly);
  int events = 0;
  // A recursive watch that is left would trigger this watch through its event for the child, or replace it.
  create("/p");
  reader.async_get("/p", {}, {.watch = [&](const watch_event&) { ++events; }});
  world.run_for(promptly);
  create("/p/a");
  world.run_for(promptly);
  EXPECT_EQ(events, 0);
  set("/p", "new");
  world.run_for(promptly);
  EXPECT_EQ(events, 1);
  EXPECT_EQ(world.most_watchers("/p"), 0U);
  reader.close();  // its handlers refer to local variables
}

TEST_P(watch_modes, child_watches_beside_a_tree_cache_report_unreadable_children) {
  create("/p");
  std::size_t before = 0;
  std::size_t after = 0;
  const auto older = count_children("/p", before);
  world.run_for(promptly);
  tree_cache cache(reader, {.path = "/p"});
  ASSERT_TRUE(start(cache));
  create("/p/a", {}, only_for_writer);
  world.run_for(promptly);
  EXPECT_EQ(before, 1U) << "the watch was set before the cache started";
  const auto newer = count_children("/p", after);
  world.run_for(promptly);
  create("/p/b", {}, only_for_writer);
  world.run_for(promptly);
  EXPECT_EQ(after, 2U);
}

TEST_P(watch_modes, no_change_is_missed_while_caches_of_the_same_paths_start_and_end) {
  create("/o");
  create("/o/p", "0");
  std::string data;
  std::size_t children = 0;
  const auto of_data = reader.watch("/o/p", [&](const node_change& now) { data = now.node ? now.node->data : ""; });
  const auto of_children = count_children("/o/p", children);
  tree_cache shallow(reader, {.path = "/o", .max_depth = 2});
  ASSERT_TRUE(start(shallow));
  std::map<std::string, std::optional<tree_cache>> caches;
  for (const auto* path : {"/o", "/o/p"}) caches.try_emplace(path);
  std::minstd_rand random(7);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  for (int round = 1; round <= 60; ++round) {
    for (auto& [path, cache] : caches) {
      if (random() % 2 == 0) continue;
      cache ? cache.reset() : cache.emplace(reader, tree_cache_options{.path = path}).async_start({});
    }
    world.run_for(random() % 4 * 1ms);  // the change races with the requests that set and remove watches
    const auto child = "/o/p/" + std::to_string(random() % 3);
    transaction change;
    if (random() % 2 == 0) change.set("/o/p", std::to_string(round));
    world.find(child) ? change.remove(child) : change.create(child, "");
    writer.async_commit(std::move(change), {});
    world.run_for(promptly);
    // A server that closes the connection after addWatch costs one reconnect.
    if (reader.session().state != session_state::connected) world.run_for(5s);
    ASSERT_EQ(data, stored("/o/p").at("/o/p")) << "round " << round;
    ASSERT_EQ(children, world.nodes("/o/p/").size()) << "round " << round;
    ASSERT_EQ(contents_of(*std::shared_ptr(shallow.snapshot())), stored("/o")) << "round " << round;
    for (const auto& [path, cache] : caches) {
      if (cache) {
        ASSERT_EQ(contents_of(*std::shared_ptr(cache->snapshot())), stored(path)) << path << " in round " << round;
      }
    }
  }
}

TEST_P(watch_modes, refresh_shows_each_kind_of_change_deep_in_a_tree) {
  for (const auto* path : {"/t", "/t/a", "/t/a/written", "/t/a/deleted"}) create(path);
  const std::vector<std::function<void()>> changes = {
      [&] { set("/t/a/written", "1"); }, [&] { create("/t/a/created"); }, [&] { remove("/t/a/deleted"); },
      [&] {
        transaction both;
        both.set("/t", "2").set("/t/a/written", "2");
        ASSERT_TRUE(wait_for<std::vector<transaction_result>>(
            world, [&](auto done) { writer.async_commit(std::move(both), std::move(done)); }));
      }};
  for (const auto& change : changes) {
    reader = connect({.session_timeout = 4s});  // a client that knows nothing about the server yet
    tree_cache cache(reader, {.path = "/t"});
    ASSERT_TRUE(start(cache));
    change();
    ASSERT_TRUE(refresh(cache));
    EXPECT_EQ(contents_of(*std::shared_ptr(cache.snapshot())), stored("/t"));
    EXPECT_EQ(cache.snapshot()->state, freshness::fresh);
  }
}

TEST_P(watch_modes, the_deletion_of_one_znode_never_hides_the_others) {
  constexpr std::size_t count = 100;  // more than a cache reads before it publishes a partial result
  create("/t");
  for (std::size_t i = 0; i < count; ++i) create("/t/" + std::to_string(i));
  tree_cache whole(reader, {.path = "/t"});
  tree_cache shallow(reader, {.path = "/t", .max_depth = 1});
  ASSERT_TRUE(start(whole));
  ASSERT_TRUE(start(shallow));
  auto fewest = count;
  const auto count_znodes = [&](const tree_snapshot& now) {
    fewest = std::min(fewest, now.root ? now.root->children.size() : 0);
  };
  const auto of_whole = whole.observe(count_znodes);
  const auto of_shallow = shallow.observe(count_znodes);
  remove("/t/50");
  world.run_for(promptly);
  EXPECT_EQ(fewest, count - 1);
  EXPECT_EQ(contents_of(*std::shared_ptr(whole.snapshot())), stored("/t"));
  EXPECT_EQ(contents_of(*std::shared_ptr(shallow.snapshot())), stored("/t"));
}

TEST_P(watch_modes, unreadable_members_are_listed_as_they_join_and_leave) {
  create("/g");
  create("/g/a", "secret", hidden_member);
  const auto view = loaded_view("/g");
  EXPECT_THAT(ids_of(view.members().members), ElementsAre("a"));
  const auto once = wait_for<std::vector<member>>(
      world, [&](auto done) { membership(reader, {.path = "/g"}).async_members(std::move(done)); });
  ASSERT_TRUE(once);
  ASSERT_THAT(ids_of(*once), ElementsAre("a"));
  EXPECT_THAT(once->front().data, IsEmpty());

  create("/g/b", "secret", hidden_member);
  world.run_for(promptly);
  EXPECT_THAT(ids_of(view.members().members), ElementsAre("a", "b"));
  remove("/g/a");
  world.run_for(promptly);
  EXPECT_THAT(ids_of(view.members().members), ElementsAre("b"));
  world.run_for(30s);
  EXPECT_THAT(ids_of(view.members().members), ElementsAre("b")) << "the periodic check keeps it";
  EXPECT_EQ(view.members().freshness, freshness::fresh);
}

TEST_P(watch_modes, an_unreadable_member_of_a_group_that_is_created_later_is_listed) {
  const auto view = loaded_view("/g");
  create("/g");
  world.run_for(promptly);
  create("/g/a", "secret", hidden_member);
  world.run_for(promptly);
  EXPECT_THAT(ids_of(view.members().members), ElementsAre("a"));
}

TEST_P(watch_modes, a_member_without_data_does_not_count_as_unreadable) {
  create("/g");
  create("/g/a", "secret", hidden_member);
  create("/g/b", "", hidden_member);
  const auto view = loaded_view("/g");
  EXPECT_TRUE(view.members().problem);
  writer.async_set_acl("/g/b", open_acl(), any_version, {});
  world.run_for(60s);  // The periodic check takes one member at a time.
  EXPECT_THAT(ids_of(view.members().members), ElementsAre("a", "b"));
  EXPECT_FALSE(view.members().problem);
}

TEST_P(watch_modes, a_member_shows_its_data_once_it_is_readable) {
  create("/g");
  create("/g/a", "secret", hidden_member);
  const auto view = loaded_view("/g");
  writer.async_set_acl("/g/a", open_acl(), any_version, {});
  world.run_for(11s);
  ASSERT_THAT(ids_of(view.members().members), ElementsAre("a"));
  EXPECT_EQ(view.members().members.front().data, "secret");
}

TEST_P(watch_modes, subscriptions_report_a_znode_that_is_created_or_changed_while_it_is_unreadable) {
  create("/changed");
  std::map<std::string, errc> problems;
  const auto note = [&](const node_change& now) { problems[now.path] = now.problem ? now.problem->code() : errc::ok; };
  const auto of_created = reader.watch("/created", note);
  const auto of_changed = reader.watch("/changed", note);
  world.run_for(promptly);
  create("/created", {}, only_for_writer);
  hide("/changed");
  set("/changed", "new");
  world.run_for(30s);
  EXPECT_EQ(problems["/created"], errc::no_auth);
  EXPECT_EQ(problems["/changed"], errc::no_auth);
}

TEST_P(watch_modes, a_cache_whose_root_is_unreadable_is_not_fresh) {
  create("/n", "secret", only_for_writer);
  node_cache cache(reader, {.path = "/n"});
  EXPECT_EQ(start(cache).error().code(), errc::no_auth);
  EXPECT_EQ(cache.snapshot().state, freshness::suspended);
  writer.async_set_acl("/n", open_acl(), any_version, {});
  world.run_for(11s);
  EXPECT_EQ(cache.snapshot().state, freshness::fresh);
  EXPECT_TRUE(start(cache));
}

INSTANTIATE_TEST_SUITE_P(profiles, watch_modes, ::testing::ValuesIn(server_compatibilities), profile_name);

}  // namespace watch_modes_test
}  // namespace zkr::testing

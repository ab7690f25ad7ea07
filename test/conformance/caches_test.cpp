#include <gtest/gtest.h>

#include <future>
#include <random>

#include "conformance/any_server.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/tree.hpp"

// The caches with real threads, against the bundled server and Apache's.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

class caches_conformance : public ::testing::Test {
 protected:
  static client connect(client_options options = {.session_timeout = 5s}) {
    options.hosts = server_under_test();
    return client::connect(std::move(options)).value();
  }
  /// Ends a session behind its client's back.
  static void expire(const client& whose) {
    const auto before = whose.session().generation;
    const bool expired = expire_on_keeper(whose.session().id);
    EXPECT_TRUE(eventually([&] {
      if (whose.session().generation > before) return true;
      if (expired) return false;
      const auto ticket = whose.ticket();
      if (!ticket) return false;
      auto heir = client::connect({.hosts = server_under_test(), .session_timeout = 5s, .resume = *ticket});
      if (heir) heir->close();
      return false;
    }));
  }

  struct known {
    std::string path;
    std::string data;
    stat_t stat;
    bool operator==(const known&) const = default;
  };
  static std::vector<known> shown(const tree_snapshot& of) {
    std::vector<known> all;
    const auto add = [&](const auto& self, const cached_node& one, const std::string& path) -> void {
      all.push_back({path, one.node->data, one.node->stat});
      for (const auto& child : one.children) self(self, *child, path + "/" + child->name);
    };
    if (of.root) add(add, *of.root, of.path);
    std::sort(all.begin(), all.end(), [](const known& a, const known& b) { return a.path < b.path; });
    return all;
  }
  std::vector<known> there() {
    std::vector<known> all;
    auto nodes = read_tree(writer, folder, {.read = read_tree_options::content::data}).value();
    for (auto& one : nodes) all.push_back({std::move(one.path), std::move(one.data), one.stat});
    std::sort(all.begin(), all.end(), [](const known& a, const known& b) { return a.path < b.path; });
    return all;
  }
  [[nodiscard]] std::string at(std::string_view name) const { return join_path(folder, name); }

  std::string folder = own_folder();
  client writer = connect();
  client reader = connect();
};

TEST_F(caches_conformance, tree_is_the_servers_after_random_writes_and_lost_sessions) {
  tree_cache cache(reader, {.path = folder});
  ASSERT_TRUE(cache.start());
  std::mt19937_64 random(4711);
  for (int round = 0; round < 6; ++round) {
    for (int i = 0; i < 60; ++i) {
      const auto dir = at("d" + std::to_string(random() % 4));
      const auto leaf = join_path(dir, std::to_string(random() % 4));
      switch (random() % 6) {
        case 0: (void)writer.create(dir, std::to_string(i)); break;
        case 1: (void)remove_tree(writer, dir, {.including_ephemerals = true}); break;
        case 2: (void)writer.remove(leaf); break;
        case 3: (void)writer.set(leaf, std::to_string(i)); break;
        default: (void)writer.create(leaf, std::to_string(i)); break;
      }
      if (round == 2 && i == 30) expire(reader);
    }
    const auto refreshed = cache.refresh({.timeout = 20s});
    ASSERT_TRUE(refreshed) << refreshed.error().message();
    EXPECT_EQ(shown(*std::shared_ptr(cache.snapshot())), there()) << "in round " << round;
  }
  EXPECT_EQ(reader.session().generation, 2U);
}

// Apache's 3.8 gives up one watch for the other where a client has a one-shot one and one for the tree on the same node.
TEST_F(caches_conformance, a_cache_and_subscriptions_of_its_root_leave_each_other_their_watches) {
  for (const bool subscribed_first : {true, false}) {
    std::atomic<std::int32_t> version = -1;
    std::atomic<std::size_t> children = 0;
    const auto subscribe = [&] {
      return std::pair(
          reader.watch(folder, [&](const node_change& now) { version = now.node ? now.node->stat.version : -1; }),
          reader.watch_children(
              folder, [&](const children_change& now) { children = now.children ? now.children->names.size() : 0; }));
    };
    std::pair<subscription, subscription> subscribed;
    if (subscribed_first) subscribed = subscribe();
    std::optional<tree_cache> cache(std::in_place, reader, tree_cache_options{.path = folder});
    ASSERT_TRUE(cache->start());
    if (!subscribed_first) subscribed = subscribe();
    const auto change_twice = [&](std::string_view what) {
      for (int i = 0; i < 2; ++i) {
        const auto made = writer.create(at(std::string(what) + std::to_string(i))).value();
        const auto set = writer.set(folder, std::string(what)).value();
        EXPECT_TRUE(eventually([&] { return version == set.version; })) << what << i;
        EXPECT_TRUE(eventually([&] { return children == static_cast<std::size_t>(set.num_children); })) << what << i;
        if (!cache) continue;
        EXPECT_TRUE(eventually([&] {
          const auto now = cache->snapshot();
          return now->find(made.path) != nullptr && now->root->node->stat == set;
        })) << what
            << i;
      }
    };
    change_twice(subscribed_first ? "a" : "d");
    expire(reader);
    change_twice(subscribed_first ? "b" : "e");
    cache.reset();
    change_twice(subscribed_first ? "c" : "f");
  }
}

TEST_F(caches_conformance, node_is_followed_through_its_end_and_return) {
  node_cache cache(reader, {.path = at("n")});
  ASSERT_TRUE(cache.start());
  EXPECT_EQ(cache.snapshot().node, nullptr);
  for (int i = 0; i < 3; ++i) {
    const auto made = writer.create(at("n"), std::to_string(i)).value();
    ASSERT_TRUE(cache.wait_for(made.stat.czxid));
    EXPECT_EQ(std::shared_ptr(cache.snapshot().node)->data, std::to_string(i));
    EXPECT_EQ(cache.snapshot().node->stat, made.stat);
    EXPECT_GE(cache.snapshot().as_of, made.stat.czxid);
    writer.remove(at("n")).value();
    ASSERT_TRUE(cache.refresh());
    EXPECT_EQ(cache.snapshot().node, nullptr);
  }
}

TEST_F(caches_conformance, what_may_not_be_read_is_left_out_and_named) {
  ASSERT_TRUE(writer.create(at("open"), "x"));
  ASSERT_TRUE(writer.create(at("sealed"), "x"));
  ASSERT_TRUE(writer.set_acl(at("sealed"), {{.perms = perms::admin, .scheme = "world", .id = "anyone"}}));
  tree_cache cache(reader, {.path = folder});
  ASSERT_TRUE(cache.start());
  const auto now = cache.snapshot();
  EXPECT_NE(now->find(at("open")), nullptr);
  EXPECT_EQ(now->find(at("sealed")), nullptr);
  ASSERT_TRUE(now->problem);
  EXPECT_EQ(now->problem->code(), errc::no_auth);
  EXPECT_EQ(now->problem->path(), at("sealed"));
  node_cache one(reader, {.path = at("sealed")});
  EXPECT_EQ(one.start().error().code(), errc::no_auth);
}

TEST_F(caches_conformance, find_knows_paths_of_the_tree_only) {
  ASSERT_TRUE(writer.create(at("a")));
  ASSERT_TRUE(writer.create(at("a/b")));
  tree_cache cache(reader, {.path = folder});
  ASSERT_TRUE(cache.start());
  const auto now = cache.snapshot();
  EXPECT_EQ(now->find(folder), now->root.get());
  EXPECT_EQ(now->find(at("a/b"))->name, "b");
  for (const auto& path :
       {folder + "x", folder + "/", at("b"), at("a/"), at("a/b/c"), std::string("/"), std::string()}) {
    EXPECT_EQ(now->find(path), nullptr) << path;
  }
}

TEST_F(caches_conformance, calls_are_refused_where_they_would_wait_for_themselves) {
  node_cache cache(reader, {.path = folder});
  std::promise<errc> code;
  reader.async_exists("/", [&](const result<stat_t>&) { code.set_value(cache.start().error().code()); });
  EXPECT_EQ(code.get_future().get(), errc::would_deadlock);
  EXPECT_EQ(node_cache(reader, {.path = "x"}).start().error().code(), errc::invalid_path);
  EXPECT_EQ(tree_cache(reader, {.path = "/", .max_nodes = 0}).start().error().code(), errc::invalid_argument);
  EXPECT_EQ(tree_cache(reader, {.path = "/", .max_in_flight = 0}).start().error().code(), errc::invalid_argument);
  EXPECT_EQ(tree_cache(reader, {.path = "/", .exclude = {"/"}}).start().error().code(), errc::invalid_argument);
}

TEST_F(caches_conformance, readers_of_a_value_run_while_it_changes) {
  ASSERT_TRUE(writer.create(at("v"), "0"));
  config_value<int> value(reader, {.path = at("v"), .parse = config_number<int>(0, 1'000'000)});
  ASSERT_TRUE(value.start());
  std::atomic<bool> stop = false;
  std::vector<std::future<bool>> readers;
  for (int i = 0; i < 3; ++i) {
    readers.push_back(std::async(std::launch::async, [&] {
      int last = 0;
      bool in_order = true;
      while (!stop) in_order = std::exchange(last, *value.value()) <= last && in_order;
      return in_order;
    }));
  }
  for (int i = 1; i <= 100; ++i) ASSERT_TRUE(writer.set(at("v"), std::to_string(i)));
  EXPECT_TRUE(eventually([&] { return *value.value() == 100; }));
  stop = true;
  for (auto& one : readers) EXPECT_TRUE(one.get()) << "a value came back";
}

}  // namespace
}  // namespace zkr::testing

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <optional>
#include <thread>
#include <vector>

#include "support/eventually.hpp"
#include "support/in_child.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"
#include "zkrecipes/server.hpp"

// A process with clients forks: the child has nothing of them, and may have clients of its own.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

struct forked_child : ::testing::Test {
#ifdef __SANITIZE_THREAD__
  void SetUp() override { GTEST_SKIP() << "the thread sanitizer ends children that start threads"; }
#endif

  [[nodiscard]] client_options options() const { return {.hosts = zookeeper.connect_string(), .session_timeout = 10s}; }

  /// What is wrong with a client of the child's own; 0: nothing.
  [[nodiscard]] int try_own_client(client_options how) const {
    auto own = client::connect(std::move(how), {.timeout = 10s * time_factor()});
    if (!own) return 1;
    std::promise<bool> called;
    own->async_get("/", [&](const result<node>& got) { called.set_value(got.has_value()); });
    auto answer = called.get_future();
    if (answer.wait_for(10s * time_factor()) != std::future_status::ready) return 2;
    if (!answer.get()) return 3;
    if (own->session().id == zk.session().id) return 4;
    auto lock = mutex(*own, {.path = "/theirs"}).acquire({.timeout = 10s * time_factor()});
    return lock && lock->held() ? 0 : 5;
  }

  server zookeeper = server::start({.tick_time = 500ms}).value();
  client zk = client::connect(options()).value();
};

TEST_F(forked_child, opens_a_client_with_threads_of_its_own) {
  EXPECT_EQ(in_child([&] { return try_own_client(options()); }), 0);
  EXPECT_TRUE(eventually([&] { return zookeeper.sessions().size() == 1; })) << "it has closed its own";
  EXPECT_EQ(zk.session().connection, 1U);
  EXPECT_TRUE(zk.get("/"));
}

TEST_F(forked_child, opens_a_client_also_with_its_parents_runtime) {
  auto how = options();
  how.runtime = runtime::create();
  const auto another = client::connect(how).value();
  EXPECT_EQ(in_child([&] { return try_own_client(how); }), 0);
}

TEST_F(forked_child, opens_a_client_also_where_it_was_forked_in_a_callback) {
  std::promise<int> outcome;
  zk.async_get("/",
               [&](const result<node>&) { outcome.set_value(in_child([&] { return try_own_client(options()); })); });
  EXPECT_EQ(outcome.get_future().get(), 0);
}

TEST_F(forked_child, does_not_hold_what_its_parent_holds) {
  auto lock = mutex(zk, {.path = "/lock"}).acquire({.timeout = 10s}).value();
  EXPECT_EQ(in_child([&] {
              if (lock.held() || lock.remaining() > 0s) return 1;
              if (lock.release() || lock.release({.timeout = 5s})) return 2;
              const auto gone = std::move(lock);
              return 0;
            }),
            0);
  EXPECT_TRUE(lock.held());
  auto other = client::connect(options()).value();
  EXPECT_EQ(mutex(other, {.path = "/lock"}).acquire({.timeout = 50ms}).error().code(), errc::timed_out);
  EXPECT_TRUE(lock.release({.timeout = 10s}));
}

TEST_F(forked_child, finds_its_parents_client_closed) {
  EXPECT_EQ(in_child([&] {
              if (zk.session().state != session_state::closed) return 1;
              if (zk.get("/").error().code() != errc::closed) return 2;
              std::optional<errc> code;
              zk.async_create("/a", "", {}, [&](const result<created>& made) { code = made.error().code(); });
              if (code != errc::closed) return 3;
              mutex(zk, {.path = "/lock"}).async_acquire([&](const result<held_lock>& got) {
                code = got ? errc::ok : got.error().code();
              });
              if (code != errc::closed) return 4;
              return mutex(zk, {.path = "/lock"}).acquire().error().code() == errc::closed ? 0 : 5;
            }),
            0);
  EXPECT_EQ(zk.exists("/a").error().code(), errc::no_node);
}

TEST_F(forked_child, ends_its_copies_without_a_trace) {
  std::atomic<int> reports = 0;
  std::optional watching = zk.watch("/", [&](const node_change&) { ++reports; });
  std::optional kept = persistent_node(zk, {.path = "/kept"}).start({.timeout = 10s}).value();
  std::optional cache = node_cache(zk, {.path = "/kept"});
  ASSERT_TRUE(cache->start({.timeout = 10s}));
  std::optional inside =
      double_barrier(zk, {.path = "/round", .member_count = 1, .id = "a"}).enter({.timeout = 10s}).value();
  ASSERT_TRUE(eventually([&] { return reports == 1; }));
  EXPECT_EQ(in_child([&] {
              watching.reset();
              kept.reset();
              cache.reset();
              inside.reset();
              const auto gone = std::move(zk);
              return 0;
            }),
            0);
  (void)zk.set("/", "x").value();
  EXPECT_TRUE(eventually([&] { return reports == 2; }));
  EXPECT_TRUE(zk.exists("/kept"));
  EXPECT_TRUE(zk.exists(inside->path()));
}

TEST_F(forked_child, is_not_hung_by_locks_that_others_held_at_the_fork) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "among those locks is one of the sanitizer's allocator, which nobody releases in the child";
#endif
  std::atomic<bool> enough = false;
  std::vector<std::thread> busy;
  busy.emplace_back([&] {
    while (!enough) (void)zk.get("/");
  });
  busy.emplace_back([&] {
    while (!enough) (void)client::connect(options()).value();
  });
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(in_child([&] {
                const int wrong = try_own_client(options());
                const auto gone = std::move(zk);
                return wrong;
              }),
              0);
  }
  enough = true;
  for (auto& one : busy) one.join();
}

}  // namespace
}  // namespace zkr::testing

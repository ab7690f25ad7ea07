#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>

#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/tree.hpp"

// The caches with the whole client over a simulated network, on virtual time.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

constexpr duration session_timeout = 4s;

using contents = std::map<std::string, std::pair<std::string, std::int64_t>>;  // path to data and mzxid

contents flat(const tree_snapshot& shown) {
  contents all;
  const auto add = [&](const auto& self, const cached_node& one, const std::string& path) -> void {
    all[path] = {one.node->data, one.node->stat.mzxid};
    for (const auto& child : one.children) self(self, *child, path + "/" + child->name);
  };
  if (shown.root) add(add, *shown.root, shown.path);
  return all;
}

/// A process that reads and writes, and one that has a cache of /t.
struct cached_world {
  simulation world;
  simulation::process& writing = world.add_process();
  client writer;
  simulation::process& reading = world.add_process();
  client reader;
  std::optional<tree_cache> cache;

  explicit cached_world(simulation_options options = {.tick_time = 500ms}) : world(options) {
    writer = writing.connect({.session_timeout = session_timeout}).value();
    reader = reading.connect({.session_timeout = session_timeout}).value();
    EXPECT_TRUE(world.run_until([&] { return connected(writer) && connected(reader); }));
    cache.emplace(reader, tree_cache_options{.path = "/t", .max_in_flight = 3});
  }
  static bool connected(const client& one) { return one.session().state == session_state::connected; }

  template <typename T, typename Start>
  result<T> wait(Start start) {
    return wait_for<T>(world, std::move(start));
  }
  result<created> create(const std::string& path, const std::string& data = {}) {
    return wait<created>([&](auto done) { writer.async_create(path, data, {}, std::move(done)); });
  }
  result<stat_t> set(const std::string& path, const std::string& data) {
    return wait<stat_t>([&](auto done) { writer.async_set(path, data, any_version, std::move(done)); });
  }
  result<void> remove(const std::string& path) {
    return wait<void>(
        [&](auto done) { async_remove_tree(writer, path, {.including_ephemerals = true}, std::move(done)); });
  }
  result<void> start(call_options how = {}) {
    return wait<void>([&](auto done) { cache->async_start(std::move(done), how); });
  }
  result<void> refresh() {
    return wait<void>([&](auto done) { cache->async_refresh(std::move(done), {.timeout = 1min}); });
  }
  [[nodiscard]] contents shown() const { return flat(*std::shared_ptr(cache->snapshot())); }
  contents there() {
    contents all;
    auto nodes = wait<std::vector<tree_node>>([&](auto done) {
      async_read_tree(writer, "/t", {.read = read_tree_options::content::data}, std::move(done), {.timeout = 1min});
    });
    if (!nodes) {
      EXPECT_EQ(nodes.error().code(), errc::no_node);
      return all;
    }
    for (const auto& one : *nodes) all[one.path] = {one.data, one.stat.mzxid};
    return all;
  }
  void expect_converges() {
    const auto refreshed = refresh();
    EXPECT_TRUE(refreshed) << refreshed.error().message();
    EXPECT_EQ(shown(), there());
    EXPECT_EQ(cache->snapshot()->state, freshness::fresh);
    EXPECT_FALSE(cache->snapshot()->problem);
  }
};

TEST(CachesInSimulation, follow_a_tree_through_a_cut_and_tell_that_it_is_history) {
  cached_world at;
  ASSERT_TRUE(at.create("/t", "0"));
  ASSERT_TRUE(at.create("/t/a", "1"));
  ASSERT_TRUE(at.start());
  EXPECT_EQ(at.cache->snapshot()->state, freshness::fresh);
  EXPECT_EQ(at.shown(), at.there());
  at.reading.cut();
  ASSERT_TRUE(at.world.run_until([&] { return at.cache->snapshot()->state == freshness::suspended; }));
  ASSERT_TRUE(at.set("/t/a", "2"));
  EXPECT_EQ(at.shown().at("/t/a").first, "1") << "history";
  at.reading.heal();
  at.expect_converges();
}

TEST(CachesInSimulation, a_start_that_times_out_goes_on_in_the_background) {
  cached_world at;
  ASSERT_TRUE(at.create("/t", "0"));
  at.reading.cut();
  const auto began = at.world.now();
  EXPECT_EQ(at.start({.timeout = 300ms}).error().code(), errc::timed_out);
  EXPECT_EQ(at.world.now() - began, 300ms);
  at.reading.heal();
  ASSERT_TRUE(at.world.run_until([&] { return at.cache->snapshot()->state == freshness::fresh; }));
  EXPECT_TRUE(at.start());
  EXPECT_EQ(at.shown(), at.there());
}

TEST(CachesInSimulation, wait_for_shows_a_write_of_another_as_soon_as_it_returns) {
  cached_world at({.servers = 3});
  ASSERT_TRUE(at.create("/t", "0"));
  ASSERT_TRUE(at.start());
  for (std::size_t i = 0; i < 3; ++i) at.world.lag_server(i, 300ms);
  for (int i = 1; i <= 5; ++i) {
    const auto written = at.set("/t", std::to_string(i));
    ASSERT_TRUE(written);
    ASSERT_TRUE(at.wait<void>([&](auto done) { at.cache->async_wait_for(written->mzxid, std::move(done)); }));
    EXPECT_EQ(at.shown().at("/t").first, std::to_string(i));
    EXPECT_GE(at.cache->snapshot()->as_of, written->mzxid);
  }
}

TEST(CachesInSimulation, wait_for_what_is_known_asks_nobody) {
  cached_world at;
  const auto made = at.create("/t", "0");
  ASSERT_TRUE(made);
  ASSERT_TRUE(at.start());
  at.reading.cut();
  EXPECT_TRUE(at.wait<void>([&](auto done) { at.cache->async_wait_for(made->stat.czxid, std::move(done)); }));
  EXPECT_EQ(
      at.wait<void>([&](auto done) { at.cache->async_refresh(std::move(done), {.timeout = 100ms}); }).error().code(),
      errc::timed_out);
}

TEST(CachesInSimulation, end_with_their_object_and_with_their_client) {
  cached_world at;
  ASSERT_TRUE(at.create("/t", "0"));
  ASSERT_TRUE(at.start());
  std::vector<tree_snapshot> seen;
  const auto observing = at.cache->observe([&](const tree_snapshot& now) { seen.push_back(now); });
  ASSERT_TRUE(at.world.run_until([&] { return !seen.empty(); }));
  at.cache.reset();
  ASSERT_TRUE(at.world.run_until([&] { return seen.back().problem.has_value(); }));
  EXPECT_EQ(seen.back().problem->code(), errc::closed);
  EXPECT_EQ(seen.back().state, freshness::suspended);
  EXPECT_NE(seen.back().root, nullptr) << "the last that was known";

  at.cache.emplace(at.reader, tree_cache_options{.path = "/t"});
  EXPECT_EQ(at.refresh().error().code(), errc::invalid_state) << "not started";
  ASSERT_TRUE(at.start());
  at.reader.close();
  ASSERT_TRUE(at.world.run_until([&] { return at.cache->snapshot()->problem.has_value(); }));
  EXPECT_EQ(at.cache->snapshot()->problem->code(), errc::closed);
  EXPECT_EQ(at.refresh().error().code(), errc::closed);
  tree_cache late(at.reader, {.path = "/t"});
  EXPECT_EQ(at.wait<void>([&](auto done) { late.async_start(std::move(done)); }).error().code(), errc::closed);
}

TEST(CachesInSimulation, refuse_a_resumed_session_until_it_is_adopted) {
  cached_world at;
  const auto ticket = at.reader.ticket().value();
  at.reading.restart();
  auto heir = at.reading.connect({.session_timeout = session_timeout, .resume = ticket}).value();
  ASSERT_TRUE(at.world.run_until([&] { return cached_world::connected(heir); }));
  ASSERT_TRUE(heir.session().resumed);
  node_cache early(heir, {.path = "/n"});
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(at.wait<void>([&](auto done) { early.async_start(std::move(done)); }).error().code(),
              errc::invalid_state);
  }
  EXPECT_EQ(early.snapshot().problem->code(), errc::invalid_state);
  heir.adopt_session();
  node_cache late(heir, {.path = "/n"});
  EXPECT_TRUE(at.wait<void>([&](auto done) { late.async_start(std::move(done)); }));
}

TEST(CachesInSimulation, may_be_destroyed_by_their_own_handlers) {
  cached_world at;
  ASSERT_TRUE(at.create("/t", "0"));
  bool called = false;
  at.cache->async_start([&](const result<void>& how) {
    at.cache.reset();
    called = how.has_value();
  });
  ASSERT_TRUE(at.world.run_until([&] { return called; }));
  at.world.run_for(1s);
}

TEST(CachesInSimulation, watch_the_children_of_a_root_that_is_recreated_during_a_refresh) {
  // ZooKeeper 3.5 has only one-shot watches. In some of these runs, the refresh sends a listing without a watch because a
  // child watch is pending. The deletion then uses up that watch before the listing reaches the server.
  for (auto refresh_at = 0ms; refresh_at < 40ms; refresh_at += 5ms) {
    SCOPED_TRACE(refresh_at.count());
    cached_world at({.least_latency = 10ms, .most_latency = 10ms, .compatibility = server_compatibility::apache_3_5});
    ASSERT_TRUE(at.create("/t", "first"));
    ASSERT_TRUE(at.start());
    at.writer.async_set("/t", "changed", any_version, {});  // Uses up the data watch, so the refresh also reads /t.
    for (auto now = 0ms; now < 200ms; now += 1ms) {
      if (now == refresh_at) at.cache->async_refresh({});
      if (now == 22ms) {  // The cache has just sent its read of the changed data.
        at.writer.async_remove("/t", any_version, {});
        at.writer.async_create("/t", "second", {}, {});
      }
      at.world.run_for(1ms);
    }
    ASSERT_TRUE(at.create("/t/a"));
    at.world.run_for(1min);
    EXPECT_EQ(at.cache->snapshot()->state, freshness::fresh);
    EXPECT_EQ(at.shown(), at.there());
  }
}

// ---- a fault at every step ------------------------------------------------------------------------------------------

enum class fault { drop, expire, lose_request, lose_reply, cut, empty, remove, recreate, end };
constexpr std::array all_faults = {fault::drop,  fault::expire, fault::lose_request, fault::lose_reply, fault::cut,
                                   fault::empty, fault::remove, fault::recreate,     fault::end};

void inject(cached_world& at, fault what) {
  switch (what) {
    case fault::drop: return at.world.drop_connections(at.reading);
    case fault::expire: return at.world.expire_sessions(at.reading);
    case fault::lose_request: return at.world.lose_next_request(at.reading);
    case fault::lose_reply: return at.world.lose_next_reply(at.reading);
    case fault::cut:
      at.reading.cut();
      at.world.run_for(5s);  // the session ends
      return at.reading.heal();
    case fault::empty: return at.world.restart_server_empty();
    case fault::remove: return at.writer.async_remove("/t/a/x", any_version, {});
    case fault::recreate:
      at.writer.async_remove("/t/a/x", any_version, {});
      return at.writer.async_create("/t/a/x", "again", {}, {});
    case fault::end: return at.cache.reset();
  }
}

/// Loads a tree, changes it, and has `what` happen after that many events. @return whether it came to that.
bool play_with(fault what, int step) {
  cached_world at;
  for (const auto* path : {"/t", "/t/a", "/t/a/x", "/t/b"}) EXPECT_TRUE(at.create(path, path));
  int events = 0;
  std::optional<result<void>> started;
  at.cache->async_start([&](result<void> how) { started.emplace(std::move(how)); }, {.timeout = 1min});
  int changes = 0;
  const auto stop_here = [&] {
    if (started && changes == 0) {
      at.writer.async_set("/t/a", "changed", any_version, [&](const result<stat_t>&) { ++changes; });
      at.writer.async_create("/t/b/y", "new", {}, [&](const result<created>&) { ++changes; });
      at.writer.async_remove("/t/a/x", any_version, [&](const result<void>&) { ++changes; });
      changes = 1;
    }
    return ++events > step || changes == 4;
  };
  EXPECT_TRUE(at.world.run_until(stop_here));
  const bool reached = events > step;
  if (reached) inject(at, what);
  if (!at.cache) {
    at.world.run_for(10s);
    EXPECT_TRUE(started.has_value()) << "a wait that never ends";
    return reached;
  }
  at.world.run_for(10s);
  EXPECT_TRUE(started && *started);
  at.expect_converges();
  return reached;
}

TEST(CachesUnderFaults, converge_after_a_fault_at_every_step) {
  for (const auto what : all_faults) {
    int step = 0;
    while (play_with(what, step) && !::testing::Test::HasFailure()) ++step;
    EXPECT_GT(step, 20) << "there is nothing to break";
    ASSERT_FALSE(::testing::Test::HasFailure()) << "fault " << static_cast<int>(what) << " at step " << step;
  }
}

// ---- node_cache, config_value ---------------------------------------------------------------------------------------

TEST(NodeCacheInSimulation, shows_each_state_to_observers_in_order_and_passes_over_none_at_the_end) {
  cached_world at;
  node_cache cache(at.reader, {.path = "/n"});
  std::vector<std::string> seen;
  const auto observing = cache.observe([&](const node_snapshot& now) {
    seen.push_back((now.node ? now.node->data : "none") + (now.state == freshness::fresh ? "" : "?"));
  });
  ASSERT_TRUE(at.wait<void>([&](auto done) { cache.async_start(std::move(done)); }));
  ASSERT_TRUE(at.create("/n", "1"));
  at.world.run_for(100ms);
  ASSERT_TRUE(at.set("/n", "2"));
  at.world.run_for(100ms);
  at.world.drop_connections(at.reading);
  at.world.run_for(3s);
  EXPECT_THAT(seen, ::testing::ElementsAre("none?", "none", "1", "2", "2?", "2"));
}

struct ConfigInSimulation : ::testing::Test {
  cached_world at;
  std::optional<config_value<int>> port;

  void follow(std::optional<int> fallback = std::nullopt) {
    port.emplace(at.reader, config_value_options<int>{
                                .path = "/port", .parse = config_number<int>(1, 65535), .fallback = fallback});
  }
  result<void> start() {
    return at.wait<void>([&](auto done) { port->async_start(std::move(done)); });
  }
  void rest() { at.world.run_for(100ms); }
};

TEST_F(ConfigInSimulation, a_value_that_does_not_parse_is_told_and_the_last_good_one_stays) {
  follow();
  ASSERT_TRUE(at.create("/port", " 8080\n"));
  ASSERT_TRUE(start());
  EXPECT_EQ(*port->value(), 8080);
  const auto good = port->snapshot()->stat;
  ASSERT_TRUE(at.set("/port", "eighty"));
  rest();
  EXPECT_EQ(*port->value(), 8080);
  EXPECT_EQ(port->snapshot()->problem->code(), errc::invalid_argument);
  EXPECT_EQ(port->snapshot()->problem->path(), "/port");
  EXPECT_EQ(port->snapshot()->stat, good);
  ASSERT_TRUE(at.set("/port", "9090"));
  rest();
  EXPECT_EQ(*port->value(), 9090);
  EXPECT_FALSE(port->snapshot()->problem);
  EXPECT_EQ(port->snapshot()->stat.version, 2);
  EXPECT_EQ(port->snapshot()->state, freshness::fresh);
}

TEST_F(ConfigInSimulation, a_node_that_is_removed_leaves_the_last_good_value) {
  follow();
  ASSERT_TRUE(at.create("/port", "8080"));
  ASSERT_TRUE(start());
  ASSERT_TRUE(at.remove("/port"));
  rest();
  EXPECT_EQ(*port->value(), 8080);
  EXPECT_EQ(port->snapshot()->problem->code(), errc::no_node);
}

TEST_F(ConfigInSimulation, fallback_is_the_value_until_there_is_a_good_one) {
  follow(80);
  EXPECT_EQ(*port->value(), 80);
  EXPECT_TRUE(start());
  EXPECT_EQ(*port->value(), 80);
  EXPECT_EQ(port->snapshot()->problem->code(), errc::no_node);
  ASSERT_TRUE(at.create("/port", "8080"));
  rest();
  EXPECT_EQ(*port->value(), 8080);
}

TEST_F(ConfigInSimulation, start_says_why_there_is_no_value_and_goes_on) {
  follow();
  EXPECT_EQ(port->value(), nullptr);
  EXPECT_EQ(start().error().code(), errc::no_node);
  ASSERT_TRUE(at.create("/port", "70000"));
  rest();
  EXPECT_EQ(start().error().code(), errc::invalid_argument);
  ASSERT_TRUE(at.set("/port", "8080"));
  rest();
  EXPECT_TRUE(start());
  EXPECT_EQ(*port->value(), 8080);
}

TEST_F(ConfigInSimulation, without_a_server_the_value_stays_and_is_told_to_be_history) {
  follow();
  ASSERT_TRUE(at.create("/port", "8080"));
  ASSERT_TRUE(start());
  std::vector<freshness> seen;
  const auto observing = port->observe([&](const config_snapshot<int>& now) { seen.push_back(now.state); });
  rest();
  at.reading.cut();
  at.world.run_for(20s);
  EXPECT_EQ(*port->value(), 8080);
  EXPECT_EQ(port->snapshot()->state, freshness::suspended);
  at.reading.heal();
  at.world.run_for(20s);
  EXPECT_EQ(port->snapshot()->state, freshness::fresh);
  EXPECT_THAT(seen, ::testing::ElementsAre(freshness::fresh, freshness::suspended, freshness::fresh));
}

TEST_F(ConfigInSimulation, an_exception_of_the_parser_is_a_problem_and_nothing_else) {
  config_value<int> wild(
      at.reader, {.path = "/port", .parse = [](const std::string& data) -> result<int> { return std::stoi(data); }});
  ASSERT_TRUE(at.create("/port", "8080"));
  ASSERT_TRUE(at.wait<void>([&](auto done) { wild.async_start(std::move(done)); }));
  ASSERT_TRUE(at.set("/port", "eighty"));
  rest();
  EXPECT_EQ(*wild.value(), 8080);
  EXPECT_EQ(wild.snapshot()->problem->code(), errc::invalid_argument);
  ASSERT_TRUE(at.set("/port", "9090"));
  rest();
  EXPECT_EQ(*wild.value(), 9090);
}

TEST_F(ConfigInSimulation, options_that_cannot_be_are_refused) {
  config_value<int> mute(at.reader, {.path = "/port"});
  EXPECT_EQ(at.wait<void>([&](auto done) { mute.async_start(std::move(done)); }).error().code(),
            errc::invalid_argument);
  config_value<int> lost(at.reader, {.path = "port", .parse = config_number<int>(1, 2)});
  EXPECT_EQ(at.wait<void>([&](auto done) { lost.async_start(std::move(done)); }).error().code(), errc::invalid_path);
}

TEST(ConfigNumber, takes_whole_numbers_in_a_range) {
  auto parse = config_number<int>(-5, 10);
  EXPECT_EQ(parse("10").value(), 10);
  EXPECT_EQ(parse(" -5\n").value(), -5);
  for (const auto* wrong : {"", " ", "11", "-6", "1x", "x", "1 2", "99999999999999999999"}) {
    EXPECT_EQ(parse(wrong).error().code(), errc::invalid_argument) << wrong;
  }
}

}  // namespace
}  // namespace zkr::testing

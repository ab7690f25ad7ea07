#include <gtest/gtest.h>

#include <future>
#include <set>

#include "support/eventually.hpp"
#include "support/public_objects.hpp"
#include "zkrecipes/asio.hpp"
#include "zkrecipes/node_lease.hpp"
#include "zkrecipes/pollable_executor.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/lockable_mutex.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/turn.hpp"
#include "zkrecipes/watchdog.hpp"

namespace zkr::testing::moved_client_test {

using namespace std::chrono_literals;

struct moved_client : ::testing::Test {
  /// `make` moves its argument into an object, and `use` works with that object.
  template <typename Make, typename Use>
  void expect_owned(const std::string& name, Make make, Use use) {
    SCOPED_TRACE(name);
    auto zk = connect();
    const operations borrowed = zk;
    {
      const auto owner = make(zk);
      zk = {};
      use(owner);
      EXPECT_EQ(borrowed.session().state, session_state::connected);
    }
    EXPECT_FALSE(is_open());
  }

  [[nodiscard]] client connect(executor* loop = nullptr) const {
    return client::connect({.hosts = zookeeper.connect_string(), .close_timeout = 1min, .callback_executor = loop})
        .value();
  }
  [[nodiscard]] bool is_open() const { return !zookeeper.sessions().empty(); }

  /// `start` makes a call on a temporary recipe. The server replies only after that recipe is gone.
  template <typename Start>
  errc code_of_call(Start start) {
    auto zk = connect();
    std::promise<errc> ended;
    auto code = ended.get_future();
    zookeeper.pause();
    start(zk, [ended = std::move(ended)](const auto& got) mutable {
      ended.set_value(got.has_value() ? errc::ok : got.error().code());
    });
    EXPECT_EQ(code.wait_for(0s), std::future_status::timeout);
    zookeeper.resume();
    return code.get();
  }

  server zookeeper = server::start({}).value();
};

TEST_F(moved_client, stays_open_exactly_as_long_as_any_object_that_took_it) {
  const auto operate = [](const used_object& owner) { EXPECT_TRUE(owner.block({.timeout = 10s * time_factor()})); };
  for (const auto& kind : public_objects()) {
    expect_owned(
        kind.name, [&](client& zk) { return kind.make_owner(std::move(zk), 1); }, operate);
  }

  const auto keep = [](const auto& /*owner*/) {};
  expect_owned(
      "watchdog", [](client& zk) { return watchdog(std::move(zk), 1h, watchdog_scope::always); }, keep);
  expect_owned(
      "lockable_mutex", [](client& zk) { return lockable_mutex(std::move(zk), {.path = "/m"}, [] {}); }, keep);
  expect_owned(
      "async_stream", [](client& zk) { return async_stream<node_change>(std::move(zk)); }, keep);
  expect_owned(
      "async_operations", [](client& zk) { return zkr::async(std::move(zk)); }, keep);
  expect_owned(
      "on_machine_thread", [](client& zk) { return recipes::on_machine_thread(operations(std::move(zk))); }, keep);
  expect_owned(
      "lease_node",
      [](client& zk) {
        EXPECT_TRUE(zk.create("/own", "", {.mode = create_mode::ephemeral}));
        return lease_node(operations(std::move(zk)), "/own").value();
      },
      [](const grant& got) { EXPECT_TRUE(got.held()); });
  expect_owned(
      "claim",
      [](client& zk) { return claim_election(std::move(zk), {.path = "/claim"}).get_or_become_leader().value(); },
      [](const claim_election::claim& got) { EXPECT_TRUE(got.ours && got.ours->held()); });
}

TEST_F(moved_client, passes_from_a_temporary_recipe_to_its_call_and_then_to_the_result) {
  const std::set<std::string> ends_its_calls{"operations",   "watch_stream",    "node_cache",        "tree_cache",
                                             "config_value", "partition_group", "partition_observer"};
  const std::set<std::string> returns_data{
      "tree", "timer", "barrier", "counter", "shared_value", "config_store", "change_notifications", "partition_admin"};
  for (const auto& kind : public_objects()) {
    SCOPED_TRACE(kind.name);
    auto owner = kind.make_owner(connect(), 1);
    if (ends_its_calls.contains(kind.name)) {
      EXPECT_TRUE(owner.block({}));
      continue;
    }
    result<std::shared_ptr<void>> got = error(errc::timed_out);
    std::atomic<bool> has_ended = false;
    if (kind.name != "timer") zookeeper.pause();  // The call must outlast the recipe.
    owner.start([&](auto outcome) {
      got = std::move(outcome);
      has_ended = true;
    });
    owner = {};
    zookeeper.resume();
    ASSERT_TRUE(eventually([&] { return has_ended.load(); }));
    ASSERT_TRUE(got.has_value()) << got.error().message();
    EXPECT_EQ(is_open(), !returns_data.contains(kind.name));
    got->reset();
    EXPECT_FALSE(is_open());
  }
}

TEST_F(moved_client, is_kept_by_a_recipes_call_that_is_a_single_request) {
  const auto lift = [](client& zk, auto done) { barrier(std::move(zk), {.path = "/b"}).async_lift(std::move(done)); };
  const auto leader = [](client& zk, auto done) {
    claim_election(std::move(zk), {.path = "/c"}).async_leader(std::move(done));
  };
  const auto services = [](client& zk, auto done) {
    service_discovery(std::move(zk), {.base_path = "/s"}).async_services(std::move(done));
  };
  const auto instance = [](client& zk, auto done) {
    service_discovery(std::move(zk), {.base_path = "/s"}).async_instance("a", "1", std::move(done));
  };
  EXPECT_EQ(code_of_call(lift), errc::ok);
  EXPECT_EQ(code_of_call(leader), errc::no_node);
  EXPECT_EQ(code_of_call(services), errc::ok);
  EXPECT_EQ(code_of_call(instance), errc::no_node);
  EXPECT_FALSE(is_open());
}

TEST_F(moved_client, passes_from_a_temporary_recipe_to_its_view) {
  const std::set<std::string> has_view{"leader_election", "membership", "broker_registry", "change_notifications",
                                       "claim_election",  "counter",    "shared_value"};
  for (const auto& kind : public_objects()) {
    if (!has_view.contains(kind.name)) continue;
    auto view = kind.make_owner(connect(), 1).observe([] {});
    EXPECT_TRUE(is_open()) << kind.name;
    view.reset();
    EXPECT_FALSE(is_open()) << kind.name;
  }
}

TEST_F(moved_client, outlives_the_handler_of_a_view_that_is_assigned_to) {
  const auto expect_no_report = [this](auto observe) {
    auto zk = connect();
    std::atomic<bool> is_fresh = false;
    auto view = observe(zk, [&, borrowed = operations(zk)](const auto& change) {
      EXPECT_NE(borrowed.session().state, session_state::closed);
      is_fresh = change.now.freshness == freshness::fresh;
    });
    ASSERT_TRUE(eventually([&] { return is_fresh.load(); }));
    view = {};
    EXPECT_FALSE(is_open());
  };
  expect_no_report([](client& zk, auto tell) { return membership(std::move(zk), {.path = "/m"}).observe(tell); });
  expect_no_report([](client& zk, auto tell) { return broker_registry(std::move(zk)).observe(tell); });
  expect_no_report(
      [](client& zk, auto tell) { return service_discovery(std::move(zk), {.base_path = "/s"}).observe("a", tell); });
}

TEST_F(moved_client, finishes_the_write_of_a_temporary_recipe_whose_handler_is_empty) {
  auto reader = connect();
  config_store(connect(), {.path = "/store"}).async_publish({{"k", "v"}}, {}, {});
  counter(connect(), {.path = "/counter"}).async_add(7, {});
  shared_value(connect(), {.path = "/value"}).async_set("x", {});
  barrier(connect(), {.path = "/barrier"}).async_set({});
  work_queue(connect(), {.path = "/queue"}).async_put("task", {});
  ASSERT_TRUE(eventually([&] { return zookeeper.sessions().size() == 1; }));
  EXPECT_EQ(config_store(reader, {.path = "/store"}).history().value().size(), 1U);
  EXPECT_EQ(counter(reader, {.path = "/counter"}).get().value(), 7);
  EXPECT_EQ(reader.get("/value").value().data, "x");
  EXPECT_TRUE(reader.exists("/barrier"));
  EXPECT_TRUE(work_queue(reader, {.path = "/queue"}).try_take().value());
}

TEST_F(moved_client, is_kept_by_a_loop_on_the_applications_executor_until_that_loop_is_done) {
  const auto loop = pollable_executor::create().value();
  leadership lead;
  std::stop_source stop;
  bool is_done = false;
  {
    const operations zk = connect(loop.get());
    leader_election election(zk, {.path = "/run", .health = watchdog(zk, 1h, watchdog_scope::always)});
    election.async_run([&](leadership won) { lead = std::move(won); }, [&](const auto&) { is_done = true; },
                       {.stop = stop.get_token()});
  }
  ASSERT_TRUE(eventually([&] { return loop->run_pending(), lead.held(); }));
  stop.request_stop();
  lead = {};
  ASSERT_TRUE(eventually([&] { return loop->run_pending(), is_done; }));
  EXPECT_FALSE(is_open());
}

TEST_F(moved_client, has_stored_a_checkpoint_when_its_group_is_destroyed) {
  for (const auto* const expected : {"", "42"}) {
    std::promise<partition> assigned;
    {
      partition_group group(connect(), {.path = "/g", .id = "a", .initial_count = 1});
      ASSERT_TRUE(group.join({.on_assigned = [&, is_first = true](partition one) mutable {
        if (std::exchange(is_first, false)) assigned.set_value(std::move(one));
      }}));
      auto owned = assigned.get_future().get();
      EXPECT_EQ(owned.checkpoint(), expected);
      EXPECT_TRUE(owned.set_checkpoint("42"));
    }
    EXPECT_FALSE(is_open());
  }
}

TEST_F(moved_client, has_run_its_last_handlers_when_a_stop_callback_has_dropped_it) {
  std::promise<void> dropped;
  std::promise<bool> was_late;
  const auto has_dropped = dropped.get_future().share();
  operations zk = client::connect({.hosts = zookeeper.connect_string(), .session_timeout = 4s}).value();
  auto lock = mutex(zk, {.path = "/m"}).acquire().value();
  const auto events = zk.watch_session([&, has_dropped](const session_info& now) {
    if (now.state != session_state::closed) return;
    was_late.set_value(has_dropped.wait_for(200ms) == std::future_status::ready);
  });
  zk = {};
  auto other = connect();
  const std::stop_callback on_loss(lock.lost(), [&] {
    lock = {};
    dropped.set_value();
  });
  ASSERT_TRUE(other.remove("/m/" + other.children("/m").value().names.front()));
  EXPECT_FALSE(was_late.get_future().get());
  EXPECT_TRUE(eventually([&] { return zookeeper.sessions().size() == 1; }));
}

TEST_F(moved_client, ends_with_a_term_whose_warning_is_still_running) {
  std::stop_source stop;
  auto term = recipes::make_term(mutex(connect(), {.path = "/m"}).acquire().value(), {.stop = stop.get_token()},
                                 std::nullopt, {});
  std::atomic<bool> is_warned = false;
  const std::stop_callback on_warning(term.at_risk(), [&] {
    is_warned = true;
    EXPECT_TRUE(eventually([&] { return !is_open(); }));
  });
  stop.request_stop();
  ASSERT_TRUE(eventually([&] { return is_warned.load(); }));
  term = {};
  EXPECT_FALSE(is_open());
}

TEST_F(moved_client, ends_with_a_job_that_has_run) {
  std::stop_source stop;
  (void)scheduled_job(connect(), {.path = "/j", .schedule = job_schedule::every(1s).value()})
      .run([&](job_run&) { return stop.request_stop(), work_outcome::done; }, {.stop = stop.get_token()});
  EXPECT_TRUE(stop.stop_requested());
  EXPECT_FALSE(is_open());
}

}  // namespace zkr::testing::moved_client_test

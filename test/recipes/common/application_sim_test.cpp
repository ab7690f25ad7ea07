#include <gtest/gtest.h>

#include <map>

#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// Where the application's code meets a recipe, beyond what the sweep varies.
namespace zkr::testing::application_test {
namespace {

using namespace std::chrono_literals;

struct application : ::testing::Test {
  template <typename T = void, typename Start>
  result<T> call(Start start) {
    return wait_for<T>(world, start);
  }
  errc join(partition_group& group, std::map<int, partition>& owned) {
    partition_handlers handlers{[&owned](partition given) { owned[given.number()] = std::move(given); },
                                [this, &owned](int number) {
                                  owned.erase(number);
                                  ++revoked;
                                }};
    const auto joined = call([&](auto done) { group.async_join(std::move(handlers), std::move(done)); });
    world.run_for(1s);
    return code_of(joined);
  }
  claimed_task take(work_queue& queue) {
    return call<claimed_task>([&](auto done) { queue.async_take(std::move(done)); }).value();
  }
  std::optional<claimed_task> try_take(const operations& on) {
    work_queue queue(on, {.path = "/q", .retry_delay = 0s});
    return call<std::optional<claimed_task>>([&](auto done) { queue.async_try_take(std::move(done)); }).value();
  }

  simulation world;
  simulation::process& process = world.add_process();
  client zk = process.connect({.session_timeout = 4s}).value();
  client other = world.add_process().connect().value();
  int revoked = 0;
};

TEST_F(application, a_restart_without_a_confirmed_reservation_is_an_error) {
  std::map<int, partition> owned;
  partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 2});
  ASSERT_EQ(join(group, owned), errc::ok);
  process.cut();
  const auto left = call([&](auto done) { group.async_leave_for_restart(5min, std::move(done)); });
  ASSERT_EQ(code_of(left), errc::ownership_lost);
  EXPECT_EQ(left.error().outcome(), outcome::unknown);
}

TEST_F(application, a_member_that_drains_cannot_reserve_its_partitions_any_more) {
  std::map<int, partition> owned;
  partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 2});
  ASSERT_EQ(join(group, owned), errc::ok);
  group.async_drain({});
  EXPECT_EQ(code_of(call([&](auto done) { group.async_leave_for_restart(5min, std::move(done)); })),
            errc::invalid_state);
}

TEST_F(application, a_member_with_an_initial_count_creates_the_group_or_accepts_its_count) {
  std::map<int, partition> owned;
  for (const int stored : {2, 5}) {
    partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 2});
    ASSERT_EQ(join(group, owned), errc::ok);
    EXPECT_EQ(std::ssize(owned), stored);
    EXPECT_TRUE(call([&](auto done) { group.async_drain(std::move(done)); }));
    EXPECT_TRUE(call([&](auto done) { partition_admin(zk, "/g").async_grow(5, std::move(done)); }));
  }
  partition_group strict(zk, {.path = "/g", .id = "a", .initial_count = 2, .requires_count = true});
  EXPECT_EQ(join(strict, owned), errc::invalid_argument);
}

TEST_F(application, a_member_that_restarts_waits_for_the_companion_of_its_predecessor) {
  const client_options options{.session_timeout = 8s, .close_on_crash = true, .close_on_crash_delay = 2s};
  auto& host = world.add_process();
  const auto before = host.connect(options).value();
  std::map<int, partition> earlier;
  partition_group predecessor(before, {.path = "/g", .id = "a", .initial_count = 2});
  ASSERT_EQ(join(predecessor, earlier), errc::ok);
  host.restart();
  const auto crashed = world.now();
  const auto after = host.connect(options).value();
  std::map<int, partition> owned;
  partition_group successor(after, {.path = "/g", .id = "a", .initial_count = 2});
  EXPECT_EQ(join(successor, owned), errc::ok);
  EXPECT_EQ(owned.size(), 2U);
  EXPECT_GT(world.now() - crashed, 3s);
  EXPECT_LT(world.now() - crashed, 4s);
  EXPECT_EQ(code_of(after.ticket()), errc::invalid_state);
}

TEST_F(application, a_try_finds_tasks_that_were_put_back_and_those_of_dead_workers) {
  work_queue producer(other, {.path = "/q"});
  ASSERT_TRUE(call<std::int64_t>([&](auto done) { producer.async_put("x", std::move(done)); }));
  auto first = try_take(zk).value();
  EXPECT_TRUE(call([&](auto done) { first.async_fail({}, after_failure::put_back, std::move(done)); }));
  const auto second = try_take(zk);
  ASSERT_TRUE(second.has_value());
  EXPECT_FALSE(try_take(other).has_value());
  process.crash();
  world.run_for(6s);
  EXPECT_EQ(try_take(other).value().attempt(), 2);
}

TEST_F(application, a_task_that_may_be_discarded_costs_an_attempt_only_once_it_was_looked_at) {
  work_queue queue(zk, {.path = "/q", .retry_delay = 0s});
  queue.async_put("x", {});
  for (const bool looks : {false, false, true}) {
    auto task = take(queue);
    may_be_discarded(task);
    EXPECT_TRUE(!looks || task.attempt() == 1);
  }
  EXPECT_EQ(take(queue).attempt(), 2);
}

TEST_F(application, a_closing_client_puts_back_a_task_that_may_be_discarded_and_does_not_wait_for_another) {
  work_queue queue(zk, {.path = "/q", .retry_delay = 0s});
  queue.async_put_many({"unseen", "in work"}, {});
  auto unseen = take(queue);
  const auto in_work = take(queue);
  may_be_discarded(unseen);
  const auto began = world.now();
  EXPECT_TRUE(call([&](auto done) { zk.async_close(std::move(done)); }));
  EXPECT_LT(world.now() - began, 100ms);
  std::map<std::string, claimed_task> again;
  for (int i = 0; i < 2; ++i) {
    auto task = try_take(other).value();
    auto& place = again[task.data()];
    place = std::move(task);
  }
  EXPECT_EQ(again["unseen"].attempt(), 1);
  EXPECT_EQ(again["in work"].attempt(), 2);
}

TEST_F(application, a_closing_client_accepts_no_checkpoint_that_it_would_not_store) {
  std::map<int, partition> owned;
  partition_group group(zk, {.path = "/g", .id = "a", .initial_count = 2});
  ASSERT_EQ(join(group, owned), errc::ok);
  EXPECT_TRUE(owned[0].set_checkpoint("in time"));
  zk.close();
  EXPECT_EQ(code_of(owned[1].set_checkpoint("late")), errc::ownership_lost);
  world.run_for(100ms);
  EXPECT_EQ(world.find("/g/checkpoints/0").value().data, "in time");
}

TEST_F(application, a_finish_that_fails_for_another_grant_does_not_say_that_the_task_is_lost) {
  work_queue queue(zk, {.path = "/q"});
  queue.async_put("x", {});
  auto task = take(queue);
  auto lead = call<leadership>([&](auto done) { leader_election(zk, {"/e"}).async_campaign(std::move(done)); }).value();
  transaction writes;
  writes.only_while(lead).create("/done");
  EXPECT_TRUE(call([&](auto done) { lead.async_resign(std::move(done)); }));
  EXPECT_EQ(code_of(call([&](auto done) { task.async_finish(writes, std::move(done)); })), errc::bad_version);
  EXPECT_TRUE(task.held());
}

TEST_F(application, the_terms_of_one_election_do_not_feed_the_watchdog_of_another) {
  const watchdog health(zk, 3s, watchdog_scope::while_leading);
  const auto campaign = [&](const char* path) {
    leader_election election(zk, {.path = path, .health = health});
    return call<leadership>([&](auto done) { election.async_campaign(std::move(done)); }).value();
  };
  const auto hung = campaign("/one");
  world.run_for(2s);
  const auto later = campaign("/two");
  world.run_for(2s);
  EXPECT_FALSE(hung.held());
  EXPECT_TRUE(later.held());
  health.feed();
  world.run_for(2s);
  EXPECT_TRUE(later.held());
}

TEST_F(application, a_closing_client_accepts_no_call_and_waits_for_accepted_work_only_so_long) {
  work_queue queue(zk, {.path = "/q"});
  queue.async_put("x", {});
  auto task = take(queue);
  process.cut();
  std::optional<result<void>> finished;
  task.async_finish({}, [&](result<void> end) { finished = std::move(end); });
  zk.close();
  EXPECT_EQ(zk.session().state, session_state::closed);
  EXPECT_EQ(code_of(call<stat_t>([&](auto done) { zk.async_exists("/", std::move(done)); })), errc::closed);
  ASSERT_TRUE(world.run_until([&] { return finished.has_value(); }, client_options().close_timeout));
  EXPECT_EQ(finished->error().outcome(), outcome::unknown);
}

struct background_errors final : observer {
  std::vector<error> all;
  void on_background_error(const error& problem) override { all.push_back(problem); }
};

TEST_F(application, work_without_a_handler_is_stored_or_reported_when_the_client_closes) {
  struct held_things {
    work_queue queue;
    claimed_task task;
    job_run run;
    partition owned;
  };
  const std::map<std::string, void (*)(held_things&)> calls{
      {"put", [](held_things& at) { at.queue.async_put("x", {}); }},
      {"put_many",
       [](held_things& at) {
         at.queue.async_put_many({"x", "y"}, {});
       }},
      {"finish", [](held_things& at) { at.task.async_finish({}, {}); }},
      {"fail", [](held_things& at) { at.task.async_fail("why", after_failure::retry, {}); }},
      {"job", [](held_things& at) { at.run.async_finish(0, {}); }},
      {"set_checkpoint", [](held_things& at) { EXPECT_TRUE(at.owned.set_checkpoint("x")); }},
      {"save_checkpoint", [](held_things& at) { at.owned.async_save_checkpoint("x", {}); }}};
  for (const auto& [name, accept] : calls) {
    for (const bool is_cut : {false, true}) {
      const auto seen = std::make_shared<background_errors>();
      auto& host = world.add_process();
      auto own = host.connect({.session_timeout = 20s, .observer = seen}).value();
      const std::string top = "/" + name + (is_cut ? "-cut" : "");
      std::map<int, partition> owned;
      partition_group group(own, {.path = top + "/g", .id = "a", .initial_count = 1});
      ASSERT_EQ(join(group, owned), errc::ok);
      scheduled_job job(own, {.path = top + "/job", .schedule = job_schedule::every(2s).value()});
      held_things at{work_queue(own, {.path = top + "/q"}), {}, {}, std::move(owned.at(0))};
      ASSERT_TRUE(call<std::int64_t>([&](auto done) { at.queue.async_put("task", std::move(done)); }));
      at.task = take(at.queue);
      at.run = call<job_run>([&](auto done) { job.async_start_next(std::move(done)); }).value();
      if (is_cut) host.cut();
      accept(at);
      own.close();
      world.run_for(5s);
      EXPECT_EQ(seen->all.empty(), !is_cut) << top << ": " << (seen->all.empty() ? "" : seen->all.front().message());
    }
  }
}

TEST_F(application, a_close_at_any_moment_costs_no_attempt_of_a_run_that_was_not_received) {
  int given_back = 0;
  for (int events = 0; events < 120; ++events) {
    const scheduled_job_options options{
        .path = "/job" + std::to_string(events), .schedule = job_schedule::every(24h).value(), .max_attempts = 1};
    auto own = world.add_process().connect().value();
    ASSERT_TRUE(world.run_until([&] { return own.session().state == session_state::connected; }));
    const auto is_received = std::make_shared<bool>(false);
    scheduled_job(own, options).async_start_due([is_received](const result<std::optional<job_run>>& run) {
      *is_received = run.has_value();
    });
    int seen = 0;
    (void)world.run_until([&] { return *is_received || ++seen > events; });
    if (*is_received) break;
    own.close();
    world.run_for(3s);
    scheduled_job job(other, options);
    const auto run = call<std::optional<job_run>>([&](auto done) { job.async_start_due(std::move(done)); });
    EXPECT_TRUE(run.value().has_value()) << "closed after " << events << " events";
    ++given_back;
  }
  EXPECT_GT(given_back, 5);
}

TEST_F(application, a_run_that_was_given_back_is_due_again_at_once) {
  scheduled_job job(zk, {.path = "/job", .schedule = job_schedule::every(24h).value()});
  const auto start = [&] {
    return call<std::optional<job_run>>([&](auto done) { job.async_start_due(std::move(done)); }).value();
  };
  auto run = start().value();
  run.give_back_attempt();
  ASSERT_TRUE(call<job_outcome>([&](auto done) { run.async_finish(1, std::move(done)); }).has_value());
  EXPECT_EQ(start().value().attempt(), 1);
}

TEST(simulated_job, follows_the_simulated_wall_clock) {
  simulation world;
  const auto zk = world.add_process().connect().value();
  scheduled_job job(zk, {.path = "/job", .schedule = job_schedule::every(2s).value(), .max_clock_skew = std::nullopt});
  const auto run = wait_for<job_run>(world, [&](auto done) { job.async_start_next(std::move(done)); });
  EXPECT_EQ(run.value().scheduled(), job_time(1'700'000'000s));
}

TEST(simulated_job, sample) {
  // sample simulation
  zkr::testing::simulation world({.seed = 7});
  auto& first = world.add_process();
  auto a = first.connect({.session_timeout = 4s}).value();
  auto b = world.add_process().connect().value();

  zkr::leadership of_a;
  zkr::leadership of_b;
  zkr::leader_election(a, {.path = "/e"}).async_campaign([&](auto won) { of_a = std::move(won).value(); });
  world.run_for(1s);  // virtual time, which takes no real time
  zkr::leader_election(b, {.path = "/e"}).async_campaign([&](auto won) { of_b = std::move(won).value(); });

  first.cut();  // a loses the network
  EXPECT_TRUE(world.run_until([&] { return of_b.held(); }));
  EXPECT_FALSE(of_a.held());
  // end
}

}  // namespace
}  // namespace zkr::testing::application_test

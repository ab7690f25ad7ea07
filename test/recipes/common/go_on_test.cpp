#include <gtest/gtest.h>
#include <sys/resource.h>

#include <array>
#include <atomic>
#include <future>
#include <thread>
#include <type_traits>
#include <vector>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/scheduled_job.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/testing/server_fixture.hpp"
#include "zkrecipes/wakeup.hpp"

// The forms of go_on() that sleep, and so cannot run in the simulation. A sleep that misses its end hangs the test.
namespace zkr::testing::go_on_test {
namespace {

using namespace std::chrono_literals;

/// Calls `interrupt` while another thread sleeps without a limit.
template <typename Interrupt>
void expect_to_wake(const grant& held, Interrupt interrupt) {
  auto sleeper = std::async(std::launch::async, [&held] { return held.go_on(std::nullopt); });
  const auto began = std::chrono::steady_clock::now();
  EXPECT_TRUE(held.go_on(50ms));
  EXPECT_GE(std::chrono::steady_clock::now() - began, 50ms);
  interrupt();
  EXPECT_FALSE(sleeper.get());
  EXPECT_FALSE(held.go_on() || held.go_on(1h) || held.go_on(wakeup()));
}

template <typename Grant, typename Recipe>
void expect_a_stop_to_wake(Recipe recipe) {
  std::stop_source stop;
  const auto work = [&](Grant& held) {
    if (!stop.stop_requested()) expect_to_wake(held, [&] { stop.request_stop(); });
    if constexpr (!std::is_same_v<Grant, leadership>) return work_outcome::stopped;
  };
  EXPECT_EQ(code_of(recipe.run(work, {.stop = stop.get_token()})), errc::cancelled);
}

struct sleeping_holders : server_fixture<::testing::Test> {
  sleeping_holders() : server_fixture({.tick_time = 2s}) {}
  [[nodiscard]] held_lock lock(const char* path) const { return mutex(zk, {.path = path}).acquire().value(); }

  client zk = connect();
};

TEST_F(sleeping_holders, wake_at_a_release_or_when_the_client_closes) {
  EXPECT_FALSE(grant().go_on() || grant().go_on(1h) || grant().go_on(wakeup()));
  auto held = lock("/lock");
  expect_to_wake(held, [&] { EXPECT_TRUE(held.release()); });
  const auto licence = semaphore(zk, {.path = "/permits", .permits = 2}).acquire().value();
  expect_to_wake(licence, [this] { zk.close(); });
}

TEST_F(sleeping_holders, wake_when_their_run_is_stopped) {
  expect_a_stop_to_wake<leadership>(leader_election(zk, {.path = "/election"}));
  expect_a_stop_to_wake<leadership>(claim_election(zk, {.path = "/claim"}));
  expect_a_stop_to_wake<partition>(partition_group(zk, {.path = "/group", .id = "a", .initial_count = 1}));
  ASSERT_TRUE(work_queue(zk, {.path = "/queue"}).put("task"));
  expect_a_stop_to_wake<claimed_task>(work_queue(zk, {.path = "/queue"}));
  const auto schedule = job_schedule::every(1s).value();
  expect_a_stop_to_wake<job_run>(scheduled_job(zk, {.path = "/job", .schedule = schedule, .id = "a"}));
}

TEST_F(sleeping_holders, each_see_every_change_of_a_shared_wakeup_in_every_term) {
  const wakeup changed;
  std::atomic<int> value = 1;
  for (int term = 0; term < 2; ++term) {
    std::array held{lock("/a"), lock("/b")};
    std::array<std::atomic<int>, 2> seen{};
    std::vector<std::jthread> holders;
    for (std::size_t i = 0; i < held.size(); ++i) {
      holders.emplace_back([&, i] {
        while (held.at(i).go_on(changed)) seen.at(i) = value.load();
      });
    }
    const auto both_know = [&] { return seen[0] == value && seen[1] == value; };
    EXPECT_TRUE(eventually(both_know)) << "a term begins without a sleep";
    for (int burst = 0; burst < 20; ++burst) {
      for (int i = 0; i < 100; ++i) changed(++value);
      EXPECT_TRUE(eventually(both_know));
    }
    for (auto& one : held) EXPECT_TRUE(one.release());
  }
}

TEST_F(sleeping_holders, wake_for_a_view_and_not_while_it_is_idle) {
  const auto held = lock("/lock");
  const wakeup changed;
  const auto watching = zk.watch("/value", changed);
  ASSERT_TRUE(zk.create("/value", "1"));
  EXPECT_TRUE(held.go_on(changed));
  ASSERT_TRUE(zk.set("/value", "2", any_version));
  EXPECT_TRUE(held.go_on(changed));

  const wakeup idle;
  EXPECT_TRUE(held.go_on(idle));
  const auto sleeps = [] {
    rusage usage{};
    getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nvcsw;
  };
  const auto before = sleeps();
  const auto began = std::chrono::steady_clock::now();
  EXPECT_TRUE(held.go_on(idle, 1s));
  EXPECT_GE(std::chrono::steady_clock::now() - began, 1s);
  EXPECT_LE(sleeps() - before, 3);
}

struct duplicates final : observer {
  std::atomic<int> count = 0;
  void on_background_error(const error& problem) override { count += problem.code() == errc::node_exists ? 1 : 0; }
};

struct restarted_member : server_fixture<::testing::Test> {
  const partition_group_options options{.path = "/group", .id = "a", .initial_count = 1};
  std::shared_ptr<duplicates> reported = std::make_shared<duplicates>();
  client first = connect({.session_timeout = 2s * time_factor()});
  partition_group predecessor{first, options};
};

TEST_F(restarted_member, outlasts_its_old_session_in_run_but_not_a_live_one) {
  ASSERT_TRUE(predecessor.join({.on_assigned = [](partition /*dropped*/) {}}));
  const auto second = connect({.session_timeout = 2s * time_factor(), .observer = reported});
  std::stop_source stop;
  const auto run = [&](partition_group_options how) {
    const auto work = [&](partition& /*owned*/) {
      stop.request_stop();
      return work_outcome::stopped;
    };
    return code_of(partition_group(second, std::move(how)).run(work, {.stop = stop.get_token()}));
  };
  auto impatient = options;
  impatient.id_wait = 1ms;
  EXPECT_EQ(run(impatient), errc::node_exists);
  EXPECT_EQ(reported->count, 0);
  EXPECT_EQ(run(options), errc::node_exists);
  EXPECT_EQ(reported->count, 1);
  ASSERT_TRUE(zookeeper().cut_off(first.session().id));
  EXPECT_EQ(run(options), errc::cancelled);
}

}  // namespace
}  // namespace zkr::testing::go_on_test

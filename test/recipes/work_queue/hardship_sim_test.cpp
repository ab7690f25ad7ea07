#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <list>

#include "sim/wait_for.hpp"
#include "support/code_of.hpp"
#include "testing/exploration/quota_keeper.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// Work queues with broken workers, wrong clocks, quotas and long ACLs, on virtual time.
namespace zkr::testing::of_queues_in_hardship {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using task_list = std::vector<claimed_task>;

struct problem_list : observer {
  void on_background_error(const error& problem) override { all.push_back(problem.message()); }
  std::vector<std::string> all;
};

struct site {
  /// Takes tasks, holds them for a time, and then finishes or fails them.
  struct worker {
    work_queue queue;
    duration task_time;
    std::function<bool(const claimed_task&)> succeeds;
    std::size_t batch = 1;
    task_list tasks = {};
    time_point ends_at = no_deadline;
    std::size_t calls = 0;
    int finished = 0;
    int failed = 0;
  };

  explicit site(const work_queue_options& given = {.path = "/q"}) : options(given) {}

  client& connect() {
    return clients.emplace_back(world.add_process().connect({.session_timeout = 4s, .observer = problems}).value());
  }
  work_queue other_queue() { return {connect(), options}; }
  template <typename T = void, typename Start>
  result<T> call(Start start) {
    return wait_for<T>(world, start);
  }
  void commit(const transaction& writes) {
    ASSERT_TRUE(call<std::vector<transaction_result>>([&](auto done) { zk.async_commit(writes, std::move(done)); }));
  }
  result<std::int64_t> put(work_queue& into, std::size_t count) {
    return call<std::int64_t>([&](auto done) { into.async_put_many({count, "task"}, std::move(done)); });
  }
  claimed_task take(work_queue& from) {
    return call<claimed_task>([&](auto done) { from.async_take(std::move(done), {.timeout = 50s}); }).value();
  }
  result<void> fail(claimed_task task, after_failure next = after_failure::retry) {
    return call([&](auto done) { task.async_fail("no luck", next, std::move(done)); });
  }
  [[nodiscard]] std::size_t count(const std::string& directory) const {
    return static_cast<std::size_t>(world.find(options.path + directory)->stat.num_children);
  }

  worker& add_worker(duration task_time, std::function<bool(const claimed_task&)> succeeds) {
    return workers.emplace_back(worker{other_queue(), task_time, std::move(succeeds)});
  }
  void step(worker& one) {
    if (one.calls == 0 && one.tasks.empty()) {
      ++one.calls;
      one.queue.async_take_many(one.batch, [this, &one](result<task_list> taken) {
        if (!taken) return;
        --one.calls;
        one.tasks = *std::move(taken);
        one.ends_at = world.now() + one.task_time;
      });
    }
    if (world.now() < one.ends_at) return;
    for (auto& task : std::exchange(one.tasks, {})) {
      ++one.calls;
      const auto done = [&one](const result<void>& /*stored*/) { --one.calls; };
      const bool succeeds = one.succeeds(task);
      ++(succeeds ? one.finished : one.failed);
      succeeds ? task.async_finish({}, done) : task.async_fail("the command exited with status 1", {}, done);
    }
  }
  /// Runs the workers until only dead letters are left.
  bool drain(duration limit) {
    return work_until([&] { return count("/tasks") == count("/dead"); }, limit);
  }
  bool work_until(const std::function<bool()>& is_done, duration limit) {
    for (const auto end = world.now() + limit; world.now() < end;) {
      const auto has_ended = [&] {
        for (auto& one : workers) step(one);
        return is_done();
      };
      if (world.run_until(has_ended, 50ms)) return true;
    }
    return false;
  }

  work_queue_options options;
  std::list<worker> workers;
  simulation world;
  std::shared_ptr<problem_list> problems = std::make_shared<problem_list>();
  std::deque<client> clients;
  client& zk = connect();
  work_queue queue{zk, options};

  ~site() {
    for (auto& one : workers) one.tasks.clear();
    for (auto& one : clients) one.close();
    world.run_for(1s);
    workers.clear();
  }
  site(const site&) = delete;
  site& operator=(const site&) = delete;
};

bool always(const claimed_task& /*task*/) { return true; }
bool never(const claimed_task& /*task*/) { return false; }

// ---- broken workers ----

TEST(broken_workers, one_among_three_makes_no_dead_letter_of_a_thousand_good_tasks) {
  site at;
  at.add_worker(100ms, always);
  at.add_worker(100ms, always);
  const auto& broken = at.add_worker(0ms, never);
  ASSERT_TRUE(at.put(at.queue, 1000));
  ASSERT_TRUE(at.drain(2min));
  EXPECT_EQ(at.count("/dead"), 0U);
  EXPECT_LT(broken.failed, 1100) << "it leaves most retries to the others too";
}

TEST(broken_workers, make_no_dead_letter_whatever_their_number_and_speed) {
  for (const duration task_time : {0s, 1s, 20s}) {
    for (const int attempts : {2, 3, 5}) {
      for (const std::size_t batch : {1U, 8U}) {
        site at({.path = "/q", .max_attempts = attempts, .retry_delay = batch == 1 ? 1s : 0s});
        at.add_worker(0ms, never).batch = batch;
        if (attempts > 2)
          at.add_worker(300ms, never).batch = batch;  // a worker has to fail once to know that it is broken
        at.add_worker(task_time, always);
        at.work_until([] { return false; }, 100ms);
        ASSERT_TRUE(at.put(at.queue, 6));
        ASSERT_TRUE(at.drain(3min));
        EXPECT_EQ(at.count("/dead"), 0U) << task_time.count() << ' ' << attempts << ' ' << batch;
      }
    }
  }
}

TEST(broken_workers, a_new_worker_that_waits_leaves_a_last_attempt_to_others_for_a_while) {
  site at({.path = "/q", .max_attempts = 2, .retry_delay = 0s});
  ASSERT_TRUE(at.put(at.queue, 1));
  ASSERT_TRUE(at.fail(at.take(at.queue)));
  auto restarted = at.other_queue();
  const auto began = at.world.now();
  EXPECT_EQ(at.take(restarted).attempt(), 2);
  EXPECT_GE(at.world.now() - began, 500ms);
}

TEST(broken_workers, a_new_worker_leaves_a_last_attempt_to_a_busy_one) {
  site at({.path = "/q", .max_attempts = 2, .retry_delay = 0s});
  ASSERT_TRUE(at.put(at.queue, 2));
  auto busy = at.take(at.queue);
  const auto try_anew = [&] {
    auto restarted = at.other_queue();
    return at.call<std::optional<claimed_task>>([&](auto done) { restarted.async_try_take(std::move(done)); }).value();
  };
  ASSERT_TRUE(at.fail(try_anew().value()));
  EXPECT_FALSE(try_anew().has_value());
  ASSERT_TRUE(at.call([&](auto done) { busy.async_finish({}, std::move(done)); }));
  EXPECT_EQ(try_anew().value().attempt(), 2);
}

TEST(broken_workers, a_worker_that_fails_only_one_task_leaves_its_last_attempt_to_another) {
  site at({.path = "/q", .max_attempts = 3});
  at.add_worker(20s, always);
  ASSERT_TRUE(at.put(at.queue, 1));
  ASSERT_TRUE(at.work_until([&] { return at.count("/taken") == 1; }, 1s));
  at.add_worker(200ms, [](const claimed_task& task) { return task.id() != 2; });
  ASSERT_TRUE(at.put(at.queue, 40));
  ASSERT_TRUE(at.drain(1min));
  EXPECT_EQ(at.count("/dead"), 0U);
}

TEST(broken_workers, a_worker_that_pauses_between_its_tasks_counts_as_active) {
  site at({.path = "/q", .max_attempts = 2, .retry_delay = 0s});
  auto healthy = at.other_queue();
  at.add_worker(0ms, never);
  ASSERT_TRUE(at.put(at.queue, 20));
  while (at.count("/tasks") > at.count("/dead")) {
    auto task = at.take(healthy);
    ASSERT_TRUE(at.call([&](auto done) { task.async_finish({}, std::move(done)); }));
    at.work_until([] { return false; }, 2s);
  }
  EXPECT_EQ(at.count("/dead"), 0U);
}

TEST(broken_workers, tasks_that_fail_everywhere_become_dead_letters) {
  for (const int workers : {1, 2, 4}) {
    site at;
    ASSERT_TRUE(at.put(at.queue, 21));
    auto first = at.take(at.queue);  // this worker stays registered, but never takes a task again
    ASSERT_TRUE(at.call([&](auto done) { first.async_finish({}, std::move(done)); }));
    for (int i = 0; i < workers; ++i) at.add_worker(10ms, never);
    ASSERT_TRUE(at.drain(45s)) << workers;
    int failed = 0;
    for (const auto& one : at.workers) failed += one.failed;
    EXPECT_EQ(std::pair(at.count("/dead"), failed), std::pair(std::size_t{20}, 100));
  }
}

TEST(broken_workers, a_worker_that_has_recovered_takes_retries_again) {
  site at;
  bool works = false;
  const auto& recovers = at.add_worker(10ms, [&works](const claimed_task& /*task*/) { return works; });
  at.add_worker(1min, always);
  ASSERT_TRUE(at.put(at.queue, 21));
  ASSERT_TRUE(at.work_until([&] { return recovers.failed == 20; }, 5s));
  works = true;
  EXPECT_TRUE(at.work_until([&] { return recovers.finished == 20; }, 5s));
}

// ---- clocks ----

TEST(wrong_clocks, no_step_of_the_servers_clock_prolongs_a_delay) {
  enum moment { before_claim, during_attempt, during_delay };
  for (const duration step : {-720h, -2h, 2h}) {
    for (const auto when : {before_claim, during_attempt, during_delay}) {
      for (const bool is_restarted : {false, true}) {
        site at({.path = "/q", .retry_delay = 20s});
        const auto step_at = [&](moment now) { at.world.step_server_clock(0, now == when ? step : 0s); };
        ASSERT_TRUE(at.put(at.queue, 1));
        step_at(before_claim);
        auto task = at.take(at.queue);
        step_at(during_attempt);
        ASSERT_TRUE(at.fail(std::move(task)));
        const auto failed = at.world.now();
        at.world.run_for(5s);
        step_at(during_delay);
        if (is_restarted) at.queue = at.other_queue();
        at.world.run_for(2s);
        at.commit(transaction().create("/q/later/9-1-1"));  // the sweeper reads the clock again for a new delay
        EXPECT_EQ(at.take(at.queue).attempt(), 2);
        EXPECT_LT(at.world.now() - failed, 21s) << step / 1h << ' ' << when << ' ' << is_restarted;
        if (when == before_claim || (when == during_delay && !is_restarted)) {
          EXPECT_GT(at.world.now() - failed, 19s) << step / 1h << ' ' << when << ' ' << is_restarted;
        }
      }
    }
  }
}

TEST(wrong_clocks, a_message_says_when_the_servers_clock_was_wrong) {
  for (const bool was_ahead : {true, false}) {
    site at;
    at.world.step_server_clock(0, was_ahead ? 2h : 0h);
    ASSERT_TRUE(at.put(at.queue, 1) && at.fail(at.take(at.queue)));
    at.queue = at.other_queue();
    at.world.step_server_clock(0, -2h);
    const auto task = at.take(at.queue);
    EXPECT_THAT(at.problems->all,
                Contains(HasSubstr(was_ahead ? "ZooKeeper leader was 7200 s ahead when task 1"
                                             : "ZooKeeper leader is 7200 s behind this host's clock")));
  }
}

TEST(wrong_clocks, a_longer_delay_of_another_worker_is_kept_until_a_retry_ends_it) {
  site at({.path = "/q", .retry_delay = 1h, .max_retry_delay = 1h});
  ASSERT_TRUE(at.put(at.queue, 1) && at.fail(at.take(at.queue)));
  at.queue = work_queue(at.zk, {.path = "/q", .max_retry_delay = 1s});
  EXPECT_EQ(code_of(at.call<claimed_task>([&](auto done) { at.queue.async_take(std::move(done), {.timeout = 30s}); })),
            errc::timed_out);
  EXPECT_THAT(at.problems->all, IsEmpty());
  EXPECT_EQ(code_of(at.call([&](auto done) { at.queue.async_discard(1, std::move(done)); })), errc::no_node);
  EXPECT_TRUE(at.call([&](auto done) { at.queue.async_retry(1, std::move(done)); }));
  EXPECT_EQ(at.take(at.queue).attempt(), 2);
}

TEST(wrong_clocks, a_delay_of_an_earlier_release_ends_at_the_longest_delay) {
  site at({.path = "/q", .max_retry_delay = 5s});
  ASSERT_TRUE(at.put(at.queue, 1));
  const auto due_ms = (at.world.wall_time() + 2h).time_since_epoch().count();
  at.commit(transaction().set("/q/taken", "next=2").create("/q/later/1-1-" + std::to_string(due_ms)));
  const auto began = at.world.now();
  EXPECT_EQ(at.take(at.queue).attempt(), 2);
  EXPECT_NEAR(std::chrono::duration<double>(at.world.now() - began).count(), 5, 0.2);
}

// ---- limits of the servers ----

TEST(hard_quotas, a_queue_that_producers_have_filled_can_be_drained) {
  for (const bool of_bytes : {false, true}) {
    for (const std::size_t batch : {1U, 5U}) {
      for (const int workers : {1, 12}) {
        for (const auto succeeds : {always, never}) {
          SCOPED_TRACE(::testing::Message()
                       << of_bytes << ' ' << batch << ' ' << workers << ' ' << (succeeds == always));
          site at({.path = "/app/q", .id = "worker", .max_attempts = 2, .retry_delay = 100ms});
          at.commit(transaction().create("/app"));
          at.commit(quota_creation("/app", of_bytes ? -1 : 30, of_bytes ? 700 : -1));
          auto producer = at.other_queue();
          while (at.put(producer, batch)) {
          }
          EXPECT_EQ(code_of(at.put(producer, batch)), errc::quota_exceeded);
          const auto accepted = at.count("/tasks");
          EXPECT_GE(accepted, 5U);
          for (int i = 0; i < workers; ++i) at.add_worker(10ms, succeeds).batch = batch;
          ASSERT_TRUE(at.drain(1min));
          EXPECT_EQ(at.count("/dead"), succeeds == always ? 0 : accepted);
        }
      }
    }
  }
}

TEST(hard_quotas, idle_workers_do_not_keep_a_task_out_of_an_empty_queue) {
  site at;
  at.commit(quota_creation("/q", 18));
  for (int i = 0; i < 4; ++i) at.add_worker(0ms, always);
  at.work_until([] { return false; }, 1s);
  ASSERT_TRUE(at.put(at.queue, 1));
  EXPECT_TRUE(at.drain(10s));
}

TEST(hard_quotas, a_failure_is_stored_without_room_for_another_znode_or_byte) {
  for (const bool of_bytes : {false, true}) {
    site at;
    ASSERT_TRUE(at.put(at.queue, 1));
    auto task = at.take(at.queue);
    at.commit(quota_creation("/q", of_bytes ? -1 : std::ssize(at.world.nodes("/q")), of_bytes ? 1 : -1));
    EXPECT_TRUE(at.fail(std::move(task), after_failure::dead_letter));
    EXPECT_EQ(at.world.find("/q/dead/1").value().data, of_bytes ? "" : "1 no luck");
  }
}

TEST(hard_quotas, a_worker_without_room_says_so_and_waits) {
  site at;
  ASSERT_TRUE(at.put(at.queue, 1));
  at.commit(quota_creation("/q", 5));
  at.add_worker(0ms, always);
  EXPECT_EQ(code_of(at.call<std::optional<claimed_task>>([&](auto done) { at.queue.async_try_take(std::move(done)); })),
            errc::quota_exceeded);
  EXPECT_FALSE(at.drain(5s));
  EXPECT_THAT(at.problems->all, Contains(HasSubstr("raise the quota")));
  at.commit(quota_removal("/q"));
  EXPECT_TRUE(at.drain(1s));
}

TEST(shared_transactions, fit_into_a_request_whatever_the_acl_and_the_path) {
  for (const bool has_long_path : {false, true}) {
    work_queue_options options{.path = "/" + std::string(has_long_path ? 6000 : 1, 'q'), .retry_delay = 0s};
    options.acl = open_acl();
    while (!has_long_path && options.acl.size() < 60) {
      options.acl.push_back({perms::all, "digest", std::string(200, 'u') + std::to_string(options.acl.size()) + ":h"});
    }
    site at(options);
    int accepted = 0;
    for (int i = 0; i < 200; ++i)
      at.queue.async_put("x", [&](const result<std::int64_t>& id) { accepted += id ? 1 : 0; });
    ASSERT_TRUE(at.world.run_until([&] { return accepted == 200; }, 5s));
    auto dies = at.other_queue();
    task_list held;
    while (held.size() < 200) {
      auto some = at.call<task_list>([&](auto done) { dies.async_take_many(256, std::move(done)); }).value();
      std::move(some.begin(), some.end(), std::back_inserter(held));
    }
    at.clients.back().close();
    at.add_worker(0ms, always).batch = 256;
    EXPECT_TRUE(at.drain(10s));
    EXPECT_THAT(at.problems->all, IsEmpty());
  }
}

TEST(sequence_counters, a_worker_warns_before_that_of_its_queue_ends) {
  site at;
  ASSERT_TRUE(at.put(at.queue, 1));
  const auto first = at.take(at.queue);
  EXPECT_THAT(at.problems->all, IsEmpty());
  ASSERT_TRUE(at.world.set_next_sequence("/q/tasks", 2'000'000'000));
  ASSERT_TRUE(at.put(at.queue, 1));
  const auto second = at.take(at.queue);
  EXPECT_THAT(at.problems->all, Contains(HasSubstr("over 90% of its range")));
}

// ---- permissions and handlers ----

TEST(unreadable_tasks, are_reported_and_hide_no_other_dead_letter) {
  site at({.path = "/q", .max_attempts = 1});
  ASSERT_TRUE(at.put(at.queue, 2));
  const acl_list secret{{perms::all, "digest", digest_id("producer:secret")}};
  ASSERT_TRUE(at.call([&](auto done) { at.zk.async_set_acl("/q/tasks/1", secret, any_version, std::move(done)); }));
  at.add_worker(0ms, never);
  ASSERT_TRUE(at.drain(1s));
  EXPECT_THAT(at.problems->all, Contains(HasSubstr("cannot read task 1")));
  const auto dead =
      at.call<std::vector<dead_letter>>([&](auto done) { at.queue.async_dead_letters(9, std::move(done)); });
  ASSERT_EQ(dead.value().size(), 2U);
  EXPECT_EQ(std::tie(dead->at(0).readable, dead->at(1).readable, dead->at(1).data), std::tuple(false, true, "task"));
}

TEST(unreceived_tasks, a_take_without_a_handler_costs_no_attempt) {
  site at({.path = "/q", .max_attempts = 1});
  ASSERT_TRUE(at.put(at.queue, 1));
  at.queue.async_take({});
  at.queue.async_try_take({});
  at.queue.async_take_many(2, {});
  at.world.run_for(1s);
  EXPECT_EQ(at.take(at.queue).attempt(), 1);
}

TEST(dead_letters, are_reported_once_by_the_worker_that_fails_the_task_whatever_is_lost) {
  for (int fault = 0; fault < 3; ++fault) {
    site at({.path = "/q", .max_attempts = 2});
    auto& process = at.world.add_process();
    work_queue own(at.clients.emplace_back(process.connect({.observer = at.problems}).value()), at.options);
    ASSERT_TRUE(at.put(at.queue, 1).has_value());
    ASSERT_TRUE(at.fail(at.take(own)));
    auto last = at.take(own);
    at.world.run_for(100ms);
    EXPECT_THAT(at.problems->all, IsEmpty());
    if (fault == 1) at.world.lose_next_request(process);
    if (fault == 2) at.world.lose_next_reply(process);
    ASSERT_TRUE(at.fail(std::move(last)));
    at.world.run_for(5s);
    EXPECT_THAT(at.problems->all, ::testing::ElementsAre(HasSubstr("task 1 has become a dead letter in attempt 2")));
  }
}

TEST(dead_letters, of_a_crashed_worker_are_reported_by_the_worker_that_stores_them) {
  site at({.path = "/q", .max_attempts = 1});
  auto& crashing = at.world.add_process();
  work_queue doomed(at.clients.emplace_back(crashing.connect({.session_timeout = 4s}).value()), at.options);
  ASSERT_TRUE(at.put(at.queue, 1).has_value());
  const auto held = at.take(doomed);
  crashing.crash();
  at.queue.async_take([](const result<claimed_task>& /*none*/) {}, {.timeout = 20s});
  at.world.run_for(30s);
  EXPECT_THAT(at.problems->all, ::testing::ElementsAre(HasSubstr("task 1 has become a dead letter in attempt 1")));
}

}  // namespace
}  // namespace zkr::testing::of_queues_in_hardship

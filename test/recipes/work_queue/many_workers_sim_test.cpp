#include <map>

#include "recipes/work_queue/crowd.hpp"
#include "sim/late_write.hpp"

namespace zkr::testing::of_crowded_queues {
namespace {

using ::testing::ElementsAre;
using ::testing::StartsWith;

struct any_problem_expected : observer {};

struct workers : crowd {
  using crowd::crowd;
  workers(const workers&) = delete;
  workers& operator=(const workers&) = delete;
  ~workers() {
    for (auto& one : all) one.zk.close();
    world.run_for(1s);
  }

  /// Keeps the tasks of one take in `held`.
  void take(member& by, std::size_t most = 1, const call_options& wait = {}) {
    const auto keep = [this, &by](result<std::vector<claimed_task>> tasks) {
      if (!tasks) return;
      for (auto& task : *tasks) {
        EXPECT_TRUE(attempts.emplace(task.id(), task.attempt()).second) << "task " << task.id() << " is held twice";
        held.push_back({&by, std::move(task), world.now()});
      }
    };
    by.queue.async_take_many(most, keep, wait);
  }
  /// Adds workers that wait in the line in this order.
  std::vector<member*> add_idle(std::size_t count, const work_queue_options& options = {.path = "/q"},
                                std::size_t most = 1) {
    std::vector<member*> added;
    while (added.size() < count) {
      take(*added.emplace_back(&add(options)), most);
      world.run_for(15 * round_trip);
    }
    return added;
  }
  [[nodiscard]] bool await_tasks(std::size_t count, duration limit = 5s) {
    return world.run_until([&] { return attempts.size() == count; }, limit);
  }
  /// Like work_queue::run() with tasks of two round trips, until `count` tasks have been taken.
  void work_off(std::size_t count) {
    const auto step = [&] {
      while (!held.empty() && world.now() >= held.front().since + 2 * round_trip) {
        held.front().task.async_finish({}, [](const result<void>& done) { EXPECT_TRUE(done); });
        take(*held.front().by);
        held.pop_front();
      }
      return attempts.size() >= count;
    };
    for (const auto end = world.now() + 1min; !world.run_until(step, 1ms);) ASSERT_LT(world.now(), end);
  }
  void expect_first_attempts() const {
    for (const auto& [id, attempt] : attempts) EXPECT_EQ(attempt, 1) << "task " << id;
  }
  /// Puts tasks, and returns as soon as the first worker has claimed one.
  void start_round(std::size_t tasks) {
    admin.queue.async_put_many({tasks, "task"}, {});
    ASSERT_TRUE(world.run_until([&] { return !below("taken").empty(); }));
  }

  struct holding {
    member* by;
    claimed_task task;
    time_point since;
  };
  std::deque<holding> held;
  std::map<std::int64_t, std::int32_t> attempts;
};

TEST(many_workers, a_burst_reaches_a_hundred_idle_ones_in_twelve_round_trips) {
  workers at;
  at.add_idle(100);
  at.world.run_for(10s);
  at.admin.queue.async_put_many({100, "task"}, {});
  ASSERT_TRUE(at.world.run_until([&] { return !at.below("tasks").empty(); }));
  EXPECT_TRUE(at.await_tasks(100, 12 * round_trip));
  at.expect_first_attempts();
  EXPECT_THAT(at.below("idle"), IsEmpty());
}

TEST(many_workers, need_fewer_round_trips_for_a_task_the_more_there_are) {
  struct target {
    std::size_t workers;
    double round_trips;
    double requests;
  };
  for (const auto limit : {target{1, 1.1, 3.1}, {4, 1.2, 10}, {16, 0.5, 10}, {64, 0.16, 10}}) {
    workers at;
    at.add_idle(limit.workers);
    const auto tasks = std::min<std::size_t>(1000, 100 * limit.workers);
    ASSERT_TRUE(at.put(at.admin, 1000) && at.put(at.admin, 100));
    at.requests = 0;
    const auto began = at.world.now();
    at.work_off(tasks);
    const auto working = 2 * round_trip * static_cast<int>(tasks / limit.workers);
    const auto round_trips = static_cast<double>((at.world.now() - began - working) / round_trip);
    EXPECT_LE(round_trips / static_cast<double>(tasks), limit.round_trips) << limit.workers;
    EXPECT_LE(static_cast<double>(at.requests) / static_cast<double>(tasks), limit.requests) << limit.workers;
    at.expect_first_attempts();
  }
}

TEST(many_workers, get_as_many_tasks_as_they_want_in_the_order_of_the_line) {
  workers at;
  const auto all = at.add_idle(4, {.path = "/q"}, 3);
  ASSERT_TRUE(at.put(at.admin, 8));
  ASSERT_TRUE(at.await_tasks(8));
  for (const auto& one : at.held) EXPECT_EQ(one.by, all[static_cast<std::size_t>(one.task.id() - 1) / 3]);
  EXPECT_EQ(at.below("idle").size(), 1U);
}

TEST(many_workers, a_dead_idle_one_costs_no_task_an_attempt) {
  workers at;
  const work_queue_options options{.path = "/q", .max_attempts = 1, .retry_delay = 1min};
  at.add_idle(4, options)[1]->process.crash();
  ASSERT_TRUE(at.put(at.admin, 3));
  ASSERT_TRUE(at.await_tasks(2));
  EXPECT_THAT(at.below("taken"), ::testing::Contains(StartsWith("/q/taken/2-0-")));
  EXPECT_TRUE(at.await_tasks(3, 1200ms));
  at.expect_first_attempts();
}

TEST(many_workers, paused_idle_ones_keep_no_task_from_the_others_wherever_they_are_in_line) {
  for (const unsigned paused : {0x0FU, 0xF0U, 0x55U, 0xAAU, 0x3CU, 0x01U}) {
    for (const std::size_t tasks : {1U, 8U}) {
      SCOPED_TRACE(::testing::Message() << paused << ' ' << tasks);
      workers at;
      const auto all = at.add_idle(8, {.path = "/q", .max_attempts = 1});
      at.world.run_for(10s);
      for (std::size_t i = 0; i < all.size(); ++i) {
        if ((paused >> i & 1U) != 0) all[i]->process.pause();
      }
      const auto began = at.world.now();
      ASSERT_TRUE(at.put(at.admin, tasks));
      at.work_off(tasks);
      EXPECT_LT(at.world.now() - began, 6s);  // No session has expired yet.
      at.expect_first_attempts();
    }
  }
}

TEST(many_workers, the_place_of_a_dead_first_one_stalls_a_backlog_only_once) {
  workers at;
  at.add_idle(1)[0]->process.crash();
  ASSERT_TRUE(at.put(at.admin, 300));
  for (int i = 0; i < 8; ++i) at.take(at.add());
  const auto began = at.world.now();
  at.work_off(300);
  EXPECT_LT(at.world.now() - began, 6s);
}

TEST(many_workers, one_that_wakes_up_as_its_assignment_is_recalled_does_not_share_the_task) {
  for (duration pause = 1s - 4 * round_trip; pause < 1s + 6 * round_trip; pause += round_trip / 2) {
    workers at;
    const auto all = at.add_idle(3);
    at.start_round(2);
    all[1]->process.pause();
    at.world.run_for(pause);
    all[1]->process.resume();
    ASSERT_TRUE(at.await_tasks(2));
    at.world.run_for(2s);
    EXPECT_EQ(at.below("taken").size(), 2U);
    ASSERT_TRUE(at.put(at.admin));
    EXPECT_TRUE(at.await_tasks(3, 200ms)) << "the worker that has no task still waits for one";
    at.expect_first_attempts();
  }
}

TEST(many_workers, an_assignment_is_recalled_once_whatever_is_lost) {
  for (std::size_t run = 0; run < 8; ++run) {
    SCOPED_TRACE(run);
    workers at;
    const auto all = at.add_idle(3);
    all[1]->process.pause();
    at.start_round(2);
    at.world.run_for(990ms);
    run % 2 == 0 ? at.world.lose_next_reply(all[0]->process, run / 2)
                 : at.world.lose_next_request(all[0]->process, run / 2);
    ASSERT_TRUE(at.await_tasks(2, 3s));
    at.world.run_for(1s);
    EXPECT_EQ(at.world.find("/q/taken").value().data, "next=3");
    at.expect_first_attempts();
  }
}

TEST(many_workers, find_their_assignments_beside_many_held_tasks_even_if_the_notes_are_wrong) {
  for (const std::string notes : {"kept", "", "2.4,1:0:3 2.6,1:0:3 3.4,7:9:99999999999 3.6,5", "no notes, 2. at all"}) {
    SCOPED_TRACE(notes);
    workers at;
    ASSERT_TRUE(at.put(at.admin, 120));
    at.take(at.add(), 120);
    ASSERT_TRUE(at.await_tasks(120));
    const auto all = at.add_idle(4, {.path = "/q"}, 2);
    for (const auto i : {1U, 2U}) all[i]->process.pause();
    ASSERT_TRUE(at.put(at.admin, 6));
    ASSERT_TRUE(at.await_tasks(122));
    EXPECT_EQ(at.world.find("/q/workers").value().data, "2.4,123:0:2 3.4,125:0:2 ");
    if (notes != "kept") at.commit(transaction().set("/q/workers", notes));
    for (const auto i : {1U, 2U}) all[i]->process.resume();
    EXPECT_TRUE(at.await_tasks(126, notes == "kept" ? 5 * round_trip : 800ms));
    at.expect_first_attempts();
  }
}

TEST(many_workers, a_long_idle_line_makes_a_few_requests_per_second) {
  workers at;
  at.add_idle(60);
  at.world.run_for(5s);
  at.listings = at.reads = 0;
  at.world.run_for(10s);
  EXPECT_EQ(at.listings, 0U);
  EXPECT_LE(at.reads, 100U);
}

TEST(many_workers, a_single_task_costs_a_long_idle_line_one_listing) {
  workers at;
  at.add_idle(12);
  for (std::size_t task = 1; task <= 40; ++task) {
    if (task == 21) at.listings = 0;  // Now all have seen a long line.
    ASSERT_TRUE(at.put(at.admin));
    at.work_off(task);
    at.world.run_for(200ms);
  }
  EXPECT_LE(at.listings, 20U);
  ASSERT_TRUE(at.put(at.admin, 11));
  EXPECT_TRUE(at.await_tasks(51, 12 * round_trip));
}

TEST(many_workers, a_task_that_crashes_its_workers_makes_no_dead_letter_of_those_taken_with_it) {
  for (const int attempts : {2, 5}) {
    for (const std::int64_t fatal : {1, 9, 16}) {
      crowd at;
      const work_queue_options options{.path = "/q", .max_attempts = attempts, .retry_delay = 0s};
      ASSERT_TRUE(at.put(at.admin, 16));
      member* worker = nullptr;
      while (at.below("tasks").size() > 1 || at.below("dead").empty()) {
        if (worker == nullptr) worker = &at.add(options, {.observer = std::make_shared<any_problem_expected>()});
        auto tasks = wait_for<std::vector<claimed_task>>(
            at.world, [&](auto done) { worker->queue.async_take_many(16, std::move(done), {.timeout = 2s}); });
        ASSERT_LE(at.below("dead").size(), 1U) << attempts << ' ' << fatal;
        if (!tasks) continue;
        if (std::ranges::any_of(*tasks, [&](const auto& one) { return one.id() == fatal; })) {
          std::exchange(worker, nullptr)->zk.close();
          continue;
        }
        for (auto& one : *tasks)
          ASSERT_TRUE(wait_for<void>(at.world, [&](auto done) { one.async_finish({}, std::move(done)); }));
      }
      EXPECT_THAT(at.below("dead"), ElementsAre("/q/dead/" + std::to_string(fatal)));
    }
  }
}

TEST(many_workers, first_attempts_are_taken_together_even_if_they_are_the_only_ones) {
  workers at;
  ASSERT_TRUE(at.put(at.admin, 16));
  at.take(at.add({.path = "/q", .max_attempts = 1}), 16);
  EXPECT_TRUE(at.await_tasks(16));
}

TEST(many_workers, nothing_is_assigned_to_one_whose_znode_is_gone) {
  workers at;
  at.add_idle(3)[1]->process.pause();
  for (const auto& path : at.below("workers")) {
    if (path.ends_with('1')) at.commit(transaction().remove(path));
  }
  at.world.run_for(10 * round_trip);
  ASSERT_TRUE(at.put(at.admin, 2));
  ASSERT_TRUE(at.await_tasks(1));
  EXPECT_EQ(at.below("taken").size(), 1U);
}

TEST(many_workers, busy_ones_pass_a_paused_first_one) {
  workers at;
  at.add_idle(8)[0]->process.pause();
  ASSERT_TRUE(at.put(at.admin, 8));
  at.take(at.add());
  EXPECT_TRUE(at.await_tasks(8, 1s));
}

TEST(many_workers, a_take_that_ends_during_a_round_costs_no_attempt) {
  for (duration after = 0ms; after < 8 * round_trip; after += round_trip / 4) {
    for (const bool is_destroyed : {false, true}) {
      workers at;
      at.add_idle(1);
      auto& leaves = at.add();
      std::stop_source stop;
      leaves.queue.async_take([](result<claimed_task> task) { task ? may_be_discarded(*task) : void(); },
                              {.stop = stop.get_token()});
      at.world.run_for(15 * round_trip);
      at.add_idle(2);
      ASSERT_TRUE(at.put(at.admin, 3));
      at.world.run_for(after);
      stop.request_stop();
      if (is_destroyed) leaves.queue = {leaves.zk, leaves.options};
      ASSERT_TRUE(at.await_tasks(3, 500ms)) << after.count();
      at.expect_first_attempts();
      EXPECT_THAT(at.below("idle"), IsEmpty());
    }
  }
}

TEST(many_workers, a_queue_object_that_is_destroyed_as_it_joins_leaves_no_place_behind) {
  workers at;
  at.add_idle(1);
  for (duration after = 0ms; after < 8 * round_trip; after += round_trip / 2) {
    work_queue(at.admin.zk, {.path = "/q"}).async_take({}, {.timeout = after});
    at.world.run_for(20 * round_trip);
    EXPECT_EQ(at.below("idle").size(), 1U) << after.count();
  }
}

TEST(many_workers, a_retry_is_assigned_unless_it_is_a_last_attempt) {
  workers at;
  const work_queue_options options{.path = "/q", .max_attempts = 3};
  ASSERT_TRUE(at.put(at.admin, 3));
  at.commit(transaction().set("/q/taken", "next=4"));
  for (auto* const one : at.add_idle(4, options)) {
    if (one != &at.all[1]) one->process.pause();
  }
  at.commit(transaction().set("/q/taken", "next=4 1:1 2:1 3:2"));
  ASSERT_TRUE(at.await_tasks(1));
  EXPECT_THAT(at.below("taken"), ElementsAre(StartsWith("/q/taken/1-2-"), StartsWith("/q/taken/2-1-")));
  at.all[2].process.resume();
  ASSERT_TRUE(at.await_tasks(2));
  EXPECT_EQ(at.attempts[2], 2);
}

TEST(many_workers, an_unused_assignment_is_no_dead_letter_for_one_that_allows_fewer_attempts) {
  workers at;
  const work_queue_options options{.path = "/q", .max_attempts = 3};
  ASSERT_TRUE(at.put(at.admin, 2));
  at.commit(transaction().set("/q/taken", "next=3"));
  at.add_idle(1, options);
  auto& strict = at.add({.path = "/q", .max_attempts = 1});
  std::stop_source stop;
  at.take(strict, 1, {.stop = stop.get_token()});
  at.world.run_for(15 * round_trip);
  strict.process.pause();
  stop.request_stop();
  at.commit(transaction().set("/q/taken", "next=3 1:1 2:1"));
  ASSERT_TRUE(at.await_tasks(1));
  ASSERT_THAT(at.below("taken"), ElementsAre(StartsWith("/q/taken/1-2-"), StartsWith("/q/taken/2-1-")));
  strict.process.resume();
  at.take(at.add(options));
  EXPECT_TRUE(at.await_tasks(2));
  EXPECT_EQ(at.attempts[2], 2);
  EXPECT_THAT(at.below("dead"), IsEmpty());
}

TEST(many_workers, one_that_has_just_failed_and_one_of_an_earlier_release_get_no_assignment) {
  workers at;
  auto& failing = *at.add_idle(1, {.path = "/q", .retry_delay = 1min}).front();
  ASSERT_TRUE(at.put(at.admin) && at.await_tasks(1));
  ASSERT_TRUE(wait_for<void>(at.world, [&](auto done) { at.held[0].task.async_fail("no luck", {}, std::move(done)); }));
  at.add_idle(1);
  at.take(failing);
  at.world.run_for(15 * round_trip);
  failing.process.pause();
  at.commit(transaction().create("/q/idle/0123456789abcdef.1-", "", {.mode = create_mode::ephemeral_sequential}));
  at.add_idle(1);
  ASSERT_TRUE(at.put(at.admin, 4));
  ASSERT_TRUE(at.await_tasks(3));
  EXPECT_EQ(at.below("taken").size(), 2U);
  EXPECT_EQ(at.below("idle").size(), 2U);
}

TEST(many_workers, an_assignment_that_a_restore_brings_back_keeps_its_attempts) {
  workers at;
  const auto all = at.add_idle(2);
  at.start_round(2);
  const auto backup = at.world.take_snapshot();
  ASSERT_TRUE(at.await_tasks(2));
  for (auto& one : at.held)
    ASSERT_TRUE(wait_for<void>(at.world, [&](auto done) { one.task.async_finish({}, std::move(done)); }));
  at.attempts.clear();
  at.world.restore_snapshot(backup);
  for (auto* const one : all) at.take(*one);
  ASSERT_TRUE(at.await_tasks(2));
  at.expect_first_attempts();
}

TEST(many_workers, each_task_is_taken_once_whatever_is_lost) {
  for (std::size_t run = 0; run < std::size_t{2} * 3 * 20; ++run) {
    SCOPED_TRACE(run);
    workers at;
    auto& victim = at.add_idle(3)[run / 2 % 3]->process;
    run % 2 == 0 ? at.world.lose_next_reply(victim, run / 6) : at.world.lose_next_request(victim, run / 6);
    ASSERT_TRUE(at.put(at.admin, 12));
    at.work_off(12);
    at.expect_first_attempts();
  }
}

TEST(many_workers, the_late_copy_of_a_place_is_not_applied) {
  workers at(patient_ensemble_with_observer());
  auto& one = at.add();
  late_write late(at.world, one.process, one.zk, {.containing = ".1.0000000000-"});
  at.take(one);
  at.world.run_for(5s);
  const auto before = at.below("idle");
  EXPECT_EQ(before.size(), 1U);
  late.deliver();
  at.world.run_for(5 * round_trip);
  EXPECT_EQ(at.below("idle"), before);
}

TEST(many_workers, a_round_fits_into_the_smallest_request_whatever_the_acl) {
  workers at;
  work_queue_options options{.path = "/q", .acl = open_acl()};
  while (options.acl.size() < 60) {
    options.acl.push_back({perms::all, "digest", std::string(200, 'u') + std::to_string(options.acl.size()) + ":h"});
  }
  for (int i = 0; i < 30; ++i) at.take(at.add(options, {.max_request_bytes = std::size_t{256} * 1024}));
  at.world.run_for(2s);
  ASSERT_TRUE(at.put(at.admin, 30));
  EXPECT_TRUE(at.await_tasks(30, 30 * round_trip));
}

}  // namespace
}  // namespace zkr::testing::of_crowded_queues

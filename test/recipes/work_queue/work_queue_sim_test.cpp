#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>

#include "sim/one_client.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// Work queues with the whole client over a simulated network, on virtual time.
namespace zkr::testing::of_work_queues {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

/// Counts the requests and watch events of machines.
struct step_counter : observer {
  void on_machine_step(const recipes::machine_step& step) override {
    if (step.answered == "list") ++listings;
    if (std::holds_alternative<recipes::watch_fired>(step.what)) ++wake_ups;
  }
  int listings = 0;
  int wake_ups = 0;
};

struct queue_world : one_client {
  explicit queue_world(const work_queue_options& given = {.path = "/app/q"}) : options(given) {}

  work_queue other_queue(const std::shared_ptr<observer>& sees = nullptr) {
    others.push_back(world.add_process().connect({.session_timeout = 4s, .observer = sees}).value());
    return {others.back(), options};
  }
  result<std::int64_t> put(const std::string& data) { return put(queue, data); }
  result<claimed_task> take(work_queue& from, const call_options& how = {}) {
    return wait<claimed_task>([&](auto done) { from.async_take(std::move(done), how); });
  }
  claimed_task take() { return take(queue).value(); }
  result<void> finish(claimed_task& task, const transaction& writes = {}) {
    return wait<void>([&](auto done) { task.async_finish(writes, std::move(done)); });
  }
  void fail(claimed_task task, after_failure next = after_failure::retry) {
    EXPECT_TRUE(wait<void>([&](auto done) { task.async_fail("no luck", next, std::move(done)); }));
  }
  std::vector<dead_letter> dead_letters() {
    return wait<std::vector<dead_letter>>([&](auto done) { queue.async_dead_letters(9, std::move(done)); }).value();
  }

  /// Takes tasks until none comes for a while.
  std::string take_all() {
    std::string all;
    while (auto task = take(queue, {.timeout = 3s})) {
      all += task->data();
      EXPECT_TRUE(finish(*task));
    }
    return all;
  }
  result<std::int64_t> put(work_queue& into, const std::string& data) {
    return wait<std::int64_t>([&](auto done) { into.async_put(data, std::move(done)); });
  }
  void delete_queue() {
    transaction writes;
    const auto all = world.nodes(options.path);
    for (auto path = all.rbegin(); path != all.rend(); ++path) writes.remove(*path);
    auto& by = others.emplace_back(world.add_process().connect().value());
    EXPECT_TRUE(wait<std::vector<transaction_result>>([&](auto done) { by.async_commit(writes, std::move(done)); }));
  }

  work_queue_options options;
  work_queue queue{zk, options};
  std::deque<client> others;
};

TEST(WorkQueue, a_task_is_put_and_finished_once_whatever_is_lost) {
  at_every_step<queue_world>([](queue_world& at, auto fault) {
    fault();
    ASSERT_EQ(at.put("a").value(), 1);
    ASSERT_EQ(at.put("b").value(), 2);
    at.fail(at.take(), after_failure::dead_letter);
    ASSERT_TRUE(at.wait<void>([&](auto done) { at.queue.async_retry(1, std::move(done)); }));
    for (int i = 0; i < 2; ++i) {
      auto task = at.take();
      EXPECT_EQ(task.attempt(), 1);
      transaction writes;
      writes.create("/done-" + task.data());
      ASSERT_TRUE(at.finish(task, writes));
      at.world.run_for(10ms);
      EXPECT_FALSE(task.held() || task.lost().stop_requested());
    }
    EXPECT_THAT(at.world.nodes("/done-"), ElementsAre("/done-a", "/done-b"));
    EXPECT_THAT(at.world.nodes("/app/q/tasks/"), IsEmpty());
    EXPECT_THAT(at.world.nodes("/app/q/taken/"), IsEmpty());
  });
}

TEST(WorkQueue, finishes_without_writes_share_a_transaction_whatever_is_lost) {
  at_every_step<queue_world>([](queue_world& at, auto fault) {
    for (int i = 0; i < 4; ++i) ASSERT_TRUE(at.put("a"));
    auto tasks =
        at.wait<std::vector<claimed_task>>([&](auto done) { at.queue.async_take_many(4, std::move(done)); }).value();
    fault();
    int finished = 0;
    for (auto& task : tasks) task.async_finish({}, [&finished](const result<void>& done) { finished += done ? 1 : 0; });
    tasks.clear();
    ASSERT_TRUE(at.world.run_until([&] { return finished == 4; }));
    EXPECT_THAT(at.world.nodes("/app/q/tasks/"), IsEmpty());
  });
}

TEST(WorkQueue, a_lost_claim_does_not_fail_the_finishes_that_share_its_transaction) {
  queue_world at;
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(at.put("a"));
  auto tasks =
      at.wait<std::vector<claimed_task>>([&](auto done) { at.queue.async_take_many(3, std::move(done)); }).value();
  at.zk.async_remove(tasks[1].path(), any_version, {});
  std::map<std::int64_t, errc> ends;
  for (auto& task : tasks) {
    task.async_finish(
        {}, [&ends, id = task.id()](const result<void>& done) { ends[id] = done ? errc::ok : done.error().code(); });
  }
  ASSERT_TRUE(at.world.run_until([&] { return ends.size() == 3; }));
  EXPECT_EQ(std::tie(ends[1], ends[2], ends[3]), std::tuple(errc::ok, errc::ownership_lost, errc::ok));
}

TEST(WorkQueue, a_rejected_write_leaves_the_task_with_its_worker) {
  queue_world at;
  ASSERT_TRUE(at.put("a"));
  auto task = at.take();
  transaction writes;
  writes.only_while(task).set("/missing", "x");
  EXPECT_EQ(at.finish(task, writes).error().failed_operation(), 1U);
  at.world.run_for(10s);
  EXPECT_TRUE(task.held());
  EXPECT_TRUE(at.finish(task));
  EXPECT_EQ(at.finish(task).error().code(), errc::ownership_lost);
}

TEST(WorkQueue, delays_double_until_a_task_becomes_a_dead_letter) {
  queue_world at({.path = "/q", .max_attempts = 4, .retry_delay = 10s, .max_retry_delay = 25s});
  ASSERT_TRUE(at.put("a"));
  at.fail(at.take(), after_failure::put_back);
  auto task = at.take();
  for (const duration delay : {10s, 20s, 25s}) {
    const auto failed = at.world.now();
    at.fail(std::move(task));
    task = at.take();
    EXPECT_NEAR(std::chrono::duration<double>(at.world.now() - failed - delay).count(), 0.1, 0.15);
  }
  at.fail(std::move(task));
  const auto dead = at.dead_letters();
  ASSERT_EQ(dead.size(), 1U);
  EXPECT_EQ(std::tie(dead[0].id, dead[0].data, dead[0].attempts, dead[0].reason), std::tuple(1, "a", 4, "no luck"));
  EXPECT_EQ(at.take(at.queue, {.timeout = 50s}).error().code(), errc::timed_out);
}

TEST(WorkQueue, more_retries_than_fit_into_the_head_all_run_again) {
  queue_world at({.path = "/q", .retry_delay = 0s});
  using task_list = std::vector<claimed_task>;
  const auto take_all = [&at] {
    task_list all;
    while (all.size() < 300) {
      auto some = at.wait<task_list>([&](auto done) { at.queue.async_take_many(256, std::move(done)); }).value();
      std::move(some.begin(), some.end(), std::back_inserter(all));
    }
    return all;
  };
  for (int i = 0; i < 300; ++i) at.queue.async_put("a", {});
  take_all();
  at.world.run_for(1s);
  EXPECT_EQ(at.world.nodes("/q/later/").size(), 300U - 256);
  for (const auto& task : take_all()) EXPECT_EQ(task.attempt(), 2);
}

TEST(WorkQueue, a_full_queue_and_a_large_task_are_rejected_at_once) {
  queue_world at({.path = "/q", .capacity = 2, .max_task_bytes = 3});
  EXPECT_EQ(at.put("four").error().code(), errc::too_large);
  ASSERT_TRUE(at.put("one") && at.put("two"));
  at.fail(at.take(), after_failure::dead_letter);
  EXPECT_EQ(at.put("3").error().code(), errc::overloaded);
  ASSERT_TRUE(at.wait<void>([&](auto done) { at.queue.async_discard(1, std::move(done)); }));
  EXPECT_EQ(at.put("3").value(), 3);
  for (const auto& options : {work_queue_options{.path = "/q", .capacity = 20'001},
                              {.path = "/q", .max_attempts = 0},
                              {.path = "/q", .retry_delay = 1h},
                              {.path = "/q", .task_time_limit = 0s}}) {
    work_queue invalid(at.zk, options);
    EXPECT_EQ(at.take(invalid).error().code(), errc::invalid_argument);
  }
}

TEST(WorkQueue, a_hung_worker_loses_its_task_at_the_time_limit) {
  queue_world at({.path = "/q", .max_attempts = 1, .task_time_limit = 30s});
  ASSERT_TRUE(at.put("a"));
  auto task = at.take();
  at.world.run_for(29s);
  EXPECT_TRUE(task.held());
  EXPECT_LE(task.remaining(), 1s);
  at.world.run_for(2s);
  EXPECT_TRUE(task.lost().stop_requested());
  EXPECT_EQ(at.finish(task).error().code(), errc::ownership_lost);
  EXPECT_EQ(at.dead_letters().at(0).reason, "the task exceeded its time limit");
}

TEST(WorkQueue, a_claim_outlives_its_queue_object_but_not_its_session) {
  queue_world at({.path = "/q", .id = "ann"});
  ASSERT_TRUE(at.put("a"));
  auto first = at.take();
  at.queue = work_queue(at.zk, at.options);
  auto other = at.other_queue();
  EXPECT_EQ(at.take(other, {.timeout = 20s}).error().code(), errc::timed_out);
  EXPECT_EQ(at.world.find(at.world.nodes("/q/workers/").at(0)).value().data, "ann");
  EXPECT_THAT(at.world.nodes("/q/idle/"), ::testing::SizeIs(::testing::Le(1U)));
  at.process.cut();
  auto second = at.take(other).value();
  EXPECT_FALSE(first.held());
  EXPECT_EQ(second.attempt(), 2);
  EXPECT_GT(second.fencing_token(), first.fencing_token());
  at.process.heal();
  transaction late;
  late.only_while(first).create("/late");
  const auto written =
      at.wait<std::vector<transaction_result>>([&](auto done) { at.others[0].async_commit(late, std::move(done)); });
  EXPECT_EQ(written.error().code(), errc::ownership_lost);
}

TEST(WorkQueue, a_task_wakes_the_first_idle_worker_and_its_successor_only) {
  queue_world at;
  const auto steps = std::make_shared<step_counter>();
  std::vector<claimed_task> taken;
  for (int i = 0; i < 20; ++i) {
    at.other_queue(steps).async_take([&taken](result<claimed_task> task) {
      if (task) taken.push_back(*std::move(task));
    });
  }
  at.world.run_for(1s);
  steps->wake_ups = 0;
  ASSERT_TRUE(at.put("a"));
  at.world.run_for(2s);
  EXPECT_EQ(taken.size(), 1U);
  EXPECT_LE(steps->wake_ups, 4);  // the first worker also sees its own changes of the head and of its place
  for (auto& one : at.others) one.close();
  at.world.run_for(1s);
}

TEST(WorkQueue, taking_lists_nothing) {
  queue_world at;
  const auto steps = std::make_shared<step_counter>();
  auto worker = at.other_queue(steps);
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(at.put("a"));
    auto task = at.take(worker).value();
    ASSERT_TRUE(at.finish(task));
    at.world.run_for(100ms);
    if (i == 0) steps->listings = 0;  // those of the sweeper's start
  }
  EXPECT_EQ(steps->listings, 0);
}

TEST(WorkQueue, a_task_that_arrives_as_its_take_is_cancelled_loses_no_attempt) {
  for (auto after = 0us; after < 12ms; after += 500us) {
    queue_world at;
    ASSERT_TRUE(at.put("a"));
    auto task = at.take(at.queue, {.timeout = after});
    EXPECT_EQ(task ? task->attempt() : at.take().attempt(), 1);
  }
}

TEST(WorkQueue, every_znode_of_a_queue_gets_the_acl) {
  auto acl = open_acl();
  auto parent_acl = open_acl();
  acl[0].perms = perms::create | perms::remove | perms::read | perms::write;
  parent_acl[0].perms = perms::create | perms::read;
  queue_world at({.path = "/app/q", .retry_delay = 1min, .acl = acl, .parent_acl = parent_acl});
  ASSERT_TRUE(at.put("a") && at.put("b") && at.put("c"));
  at.fail(at.take());
  at.fail(at.take(), after_failure::dead_letter);
  const auto held = at.take();
  for (const auto& path : at.world.nodes("/app")) {
    const auto found = at.wait<node_acl>([&](auto done) { at.zk.async_get_acl(path, std::move(done)); });
    EXPECT_EQ(found.value().acl, path == "/app" ? parent_acl : acl) << path;
  }
}

TEST(WorkQueue, a_task_that_an_operator_has_deleted_is_skipped) {
  queue_world at;
  ASSERT_TRUE(at.put("a") && at.put("b"));
  ASSERT_TRUE(at.wait<void>([&](auto done) { at.zk.async_remove("/app/q/tasks/1", any_version, std::move(done)); }));
  EXPECT_EQ(at.take().data(), "b");
}

TEST(WorkQueue, every_task_runs_once_while_the_versions_of_head_and_tail_pass_through_minus_one) {
  for (const auto version : {-3, -2, -1}) {
    queue_world at({.path = "/q"});
    auto first = at.other_queue();
    auto second = at.other_queue();
    ASSERT_TRUE(at.put("0"));
    ASSERT_TRUE(at.world.set_version("/q/tasks", version) && at.world.set_version("/q/taken", version));
    ASSERT_TRUE(at.put(first, "a") && at.put(second, "b"));
    std::vector<claimed_task> taken;
    const auto keep = [&taken](result<claimed_task> task) { taken.push_back(std::move(task).value()); };
    for (auto* worker : {&first, &second, &at.queue}) worker->async_take(keep);
    ASSERT_TRUE(at.world.run_until([&] { return taken.size() == 3; }));
    for (auto& task : taken) EXPECT_TRUE(at.finish(task)) << version;
    ASSERT_TRUE(at.put(first, "c"));
    EXPECT_EQ(at.take_all(), "c") << version;
  }
}

TEST(WorkQueue, a_first_put_does_not_take_back_the_tail_of_a_recreated_queue) {
  for (auto after = 0us; after < 8ms; after += 500us) {
    queue_world at({.path = "/q"});
    auto other = at.other_queue();
    ASSERT_TRUE(at.put(other, "x"));
    std::optional<result<std::int64_t>> late;
    at.queue.async_put("c", [&late](result<std::int64_t> id) { late = std::move(id); });
    at.world.run_for(after);
    at.process.pause();
    at.world.run_for(10ms);
    if (at.world.nodes("/q/tasks/").size() == 2) {  // the put was applied
      at.process.resume();
      EXPECT_TRUE(at.world.run_until([&] { return late.has_value(); }));
      break;
    }
    at.delete_queue();
    // The new tail gets the version of the old one, with a higher ID.
    other.async_put_many({"a", "b"}, {});
    auto tasks = at.wait<std::vector<claimed_task>>([&](auto done) { other.async_take_many(2, std::move(done)); });
    for (auto& task : tasks.value()) ASSERT_TRUE(at.finish(task));
    at.process.resume();
    ASSERT_TRUE(at.world.run_until([&] { return late.has_value(); }));
    EXPECT_EQ(at.take_all(), "c") << after.count();
  }
}

TEST(WorkQueue, an_idle_worker_sweeps_a_queue_that_was_deleted_and_created_again) {
  queue_world at({.path = "/q", .retry_delay = 1s});
  std::optional<result<claimed_task>> taken;
  at.queue.async_take([&taken](result<claimed_task> task) { taken = std::move(task); });
  at.world.run_for(1s);
  at.process.pause();
  at.delete_queue();
  auto other = at.other_queue();
  ASSERT_TRUE(at.put(other, "a"));
  const auto abandoned = at.take(other).value();
  at.others.back().close();
  at.process.resume();
  ASSERT_TRUE(at.world.run_until([&] { return taken.has_value(); }, 10s));
  EXPECT_EQ(taken->value().attempt(), 2);
}

TEST(WorkQueue, an_idle_worker_whose_znode_was_deleted_still_sweeps) {
  queue_world at({.path = "/q", .retry_delay = 1s});
  auto other = at.other_queue();
  ASSERT_TRUE(at.put(other, "a"));
  const auto abandoned = at.take(other).value();
  const auto before = at.world.nodes("/q/workers/");
  std::optional<result<claimed_task>> taken;
  at.queue.async_take([&taken](result<claimed_task> task) { taken = std::move(task); });
  at.world.run_for(1s);
  for (const auto& path : at.world.nodes("/q/workers/")) {
    if (std::ranges::count(before, path) == 0) at.others.back().async_remove(path, any_version, {});
  }
  at.world.run_for(1s);
  at.others.back().close();
  ASSERT_TRUE(at.world.run_until([&] { return taken.has_value(); }, 10s));
  EXPECT_EQ(taken->value().attempt(), 2);
}

TEST(WorkQueue, tasks_that_a_restore_brings_back_run_again_in_a_surviving_session) {
  queue_world at({.path = "/q", .retry_delay = 1s});
  ASSERT_TRUE(at.put("a") && at.put("b") && at.put("c") && at.put("d"));
  auto kept = at.take();
  auto claimed = at.take();
  at.fail(at.take());
  const auto backup = at.world.take_snapshot();
  ASSERT_TRUE(at.finish(claimed));
  EXPECT_EQ(at.take_all(), "dc");
  at.world.restore_snapshot(backup);
  auto again = at.take_all();
  std::sort(again.begin(), again.end());
  EXPECT_EQ(again, "bcd");
  EXPECT_TRUE(at.finish(kept));
}

TEST(WorkQueue, an_idle_worker_finds_the_task_and_the_line_that_a_restore_brings_back) {
  for (const bool was_idle : {false, true}) {
    queue_world at({.path = "/q"});
    std::vector<claimed_task> taken;
    const auto wait_in_line = [&] {
      at.queue.async_take([&taken](result<claimed_task> task) { taken.push_back(std::move(task).value()); });
      at.world.run_for(100ms);
    };
    auto other = at.other_queue();
    ASSERT_TRUE(at.put(other, "0"));
    EXPECT_EQ(at.take_all(), "0");
    if (was_idle) wait_in_line();
    at.process.pause();
    ASSERT_TRUE(at.put(other, "a"));
    const auto backup = at.world.take_snapshot();
    at.process.resume();
    if (!was_idle) wait_in_line();
    ASSERT_TRUE(at.world.run_until([&] { return taken.size() == 1; }) && at.finish(taken[0]));
    wait_in_line();
    at.world.restore_snapshot(backup);
    EXPECT_TRUE(at.world.run_until([&] { return taken.size() == 2; }, 5s));
    at.world.run_for(1s);
    EXPECT_THAT(at.world.nodes("/q/idle/"), IsEmpty());
  }
}

TEST(WorkQueue, a_tail_that_was_read_before_a_restore_does_not_make_a_worker_skip_later_tasks) {
  for (auto after = 0us; after < 4ms; after += 250us) {
    queue_world at({.path = "/q"});
    auto other = at.other_queue();
    ASSERT_TRUE(at.put(other, "0"));
    auto first = at.take();
    const auto backup = at.world.take_snapshot();
    ASSERT_TRUE(at.put(other, "lost"));
    std::optional<result<claimed_task>> taken;
    at.queue.async_take([&taken](result<claimed_task> task) { taken = std::move(task); });
    at.world.run_for(after);
    at.process.pause();
    at.world.run_for(10ms);
    at.world.restore_snapshot(backup);
    at.world.run_for(10ms);
    at.process.resume();
    at.world.run_for(1s);
    ASSERT_TRUE(at.put(other, "new"));
    EXPECT_TRUE(at.world.run_until([&] { return taken.has_value(); }, 5s)) << after.count();
    at.zk.close();
    at.world.run_for(1s);
  }
}

TEST(WorkQueue, a_retry_whose_reply_is_lost_leaves_the_next_dead_letter_alone) {
  for (std::size_t skip = 0; skip < 3; ++skip) {
    queue_world at({.path = "/q"});
    auto worker = at.other_queue();
    ASSERT_TRUE(at.put("a"));
    at.fail(at.take(worker).value(), after_failure::dead_letter);
    at.world.lose_next_reply(at.process, skip);
    at.queue.async_retry(1, {});
    ASSERT_TRUE(at.world.run_until([&] { return !at.world.find("/q/dead/1"); }));
    at.process.pause();
    at.fail(at.take(worker).value(), after_failure::dead_letter);
    at.process.resume();
    at.world.run_for(2s);
    EXPECT_TRUE(at.world.find("/q/dead/1").has_value()) << skip;
  }
}

TEST(WorkQueue, a_put_names_any_directory_that_the_queue_has_lost) {
  for (const std::string directory : {"taken", "later", "dead", "workers", "idle", "producers"}) {
    queue_world at;
    ASSERT_TRUE(at.put("first"));
    transaction writes;
    const auto lost = at.world.nodes("/app/q/" + directory);
    for (auto path = lost.rbegin(); path != lost.rend(); ++path) writes.remove(*path);
    ASSERT_TRUE(
        at.wait<std::vector<transaction_result>>([&](auto done) { at.zk.async_commit(writes, std::move(done)); }));
    auto other = at.other_queue();
    const auto put = at.put(other, "second");
    ASSERT_FALSE(put) << directory;
    EXPECT_EQ(put.error().code(), errc::data_inconsistency);
    EXPECT_EQ(put.error().path(), "/app/q/" + directory);
  }
}

}  // namespace
}  // namespace zkr::testing::of_work_queues

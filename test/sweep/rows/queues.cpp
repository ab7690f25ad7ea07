// work_queue, whose functions `zkr queue` calls.

#include "sweep/rows/rows.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

namespace zkr::sweep {
namespace of_queues {
namespace {

work_queue& queue_of(party& p) {
  return p.object<work_queue>(work_queue_options{.path = "/q", .id = p.name, .retry_delay = 50ms});
}

std::string task_path(std::int64_t id) { return "/q/tasks/" + std::to_string(id); }
std::string letter_path(std::int64_t id) { return "/q/dead/" + std::to_string(id); }

// ---- Producers ----

handler<std::int64_t> puts(party& p) {
  return p.done<std::int64_t>([&p](std::int64_t id) {
    p.world.once("task " + std::to_string(id) + " was put");
    p.expect(!p.world.exists(task_path(id)) || p.world.data(task_path(id)) == p.token(), "the ID is the task's");
  });
}

operation putting(const std::string& verb, step start) {
  return {
      "work_queue." + verb, {}, std::move(start), [](party& p) { return p.world.count_below("/q/tasks", p.token()); }};
}

void put(party& p) { queue_of(p).async_put(p.token(), puts(p), p.wait); }
void put_many(party& p) { queue_of(p).async_put_many({p.token(), "second"}, puts(p), p.wait); }

void supply(party& p) { p.world.who("x").run({"work_queue.put", {}, put}); }

/// An offer that is never served keeps the producers in their line.
void open_line(party& p) {
  if (p.world.exists("/q/offers/stuck-0")) return;
  supply(p);
  p.world.ensure("/q/offers/stuck-0");
}

// ---- Workers ----

void hold_task(party& p, claimed_task& task) {
  const auto attempt = [&task](int number) { return task_path(task.id()) + " had attempt " + std::to_string(number); };
  const bool may_be_spent = p.world.knows(scene::session_was_lost) && !p.world.knows(scene::call_was_not_applied);
  p.expect(task.attempt() == 1 || p.world.knows(attempt(task.attempt() - 1)) || may_be_spent,
           "only attempts that a worker has received count");
  if (task.held()) p.world.remember(attempt(task.attempt()));
  p.expect(p.world.exists(task_path(task.id())), "a claimed task is not finished");
  p.hold(task, "task " + std::to_string(task.id()));
}

void take(party& p) {
  queue_of(p).async_take(p.done<claimed_task>([&p](claimed_task& task) { hold_task(p, task); }), p.wait);
}

void take_many(party& p) {
  using list = std::vector<claimed_task>;
  queue_of(p).async_take_many(2, p.done<list>([&p](list& all) {
    for (auto& task : all) hold_task(p, task);
  }),
                              p.wait);
}

void try_take(party& p) {
  using maybe = std::optional<claimed_task>;
  queue_of(p).async_try_take(p.done<maybe>([&p](maybe& task) { task ? hold_task(p, *task) : p.decline(); }), p.wait);
}

operation taking(step prepare = supply) {
  return {.name = "work_queue.take", .prepare = std::move(prepare), .start = take, .waits = true};
}

/// Another worker waits first in line, and serves the call when the rival puts two tasks.
void queue_behind_a_worker(party& p) {
  if (p.index != 0) {
    supply(p);
    return supply(p);
  }
  queue_of(p.world.who("y")).async_take([](result<claimed_task> task) {
    if (task) task->async_finish({}, [](const result<void>& /*stored*/) {});
  });
  p.world.pass(scene::moment);
}

void take_a_task(party& p) {
  p.run(taking());
  p.number = p.get<claimed_task>().id();
}

operation finish() {
  return {.name = "claimed_task.finish",
          .prepare = take_a_task,
          .start =
              [](party& p) {
                transaction writes;
                writes.create("/done/t-", p.token(), {.mode = create_mode::persistent_sequential});
                p.get<claimed_task>().async_finish(writes, p.done(), p.wait);
              },
          .applied = [](party& p) { return p.world.count_below("/done", p.token()); }};
}

operation fail(const std::string& variant, after_failure next) {
  auto made = named("claimed_task.fail/" + variant, release({}, taking()));
  made.start = [next](party& p) { p.get<claimed_task>().async_fail(p.token(), next, p.done(), p.wait); };
  if (next == after_failure::dead_letter) {
    made.achieved = {};
    made.applied = [](party& p) { return p.world.count_below("/q/dead", p.token()); };
  }
  return made;
}

// ---- Operators ----

void aim_at_letter(party& p) {
  auto& worker = p.world.who("y");
  if (p.world.below("/q/dead").empty()) {
    worker.run(fail("dead_letter", after_failure::dead_letter));
    worker.forget_all();
  }
  p.number = std::stoll(std::string(node_name(p.world.below("/q/dead").front())));
}

operation retry() {
  return {
      .name = "work_queue.retry",
      .prepare = aim_at_letter,
      .start = [](party& p) { queue_of(p).async_retry(p.number, p.done(), p.wait); },
      .applied = [](party& p) { return !p.world.exists(letter_path(p.number)) && p.world.exists(task_path(p.number)); },
      .errors = {errc::no_node}};
}

operation discard() {
  return {.name = "work_queue.discard",
          .prepare = aim_at_letter,
          .start = [](party& p) { queue_of(p).async_discard(p.number, p.done(), p.wait); },
          .applied = [](party& p) { return !p.world.exists(task_path(p.number)); },
          .errors = {errc::no_node}};
}

void status(party& p) {
  queue_of(p).async_status(
      p.done<work_queue_status>([&p](work_queue_status& now) { p.expect(now.total_put >= 1, "a task was put"); }),
      p.wait);
}

void dead_letters(party& p) {
  using list = std::vector<dead_letter>;
  queue_of(p).async_dead_letters(10, p.done<list>([&p](list& all) {
    for (const auto& one : all) p.expect(one.id == p.number, "the letter is real");
  }),
                                 p.wait);
}

/// A new worker has to be able to finish every task that is still stored.
void work_off(scene& world) {
  auto& worker = world.who("z");
  world.pass(scene::moment);
  while (!world.below("/q/dead").empty()) worker.run(discard());
  while (!world.below("/q/tasks").empty()) {
    worker.run(taking({}));
    worker.run({"claimed_task.finish", {}, [](party& z) { z.get<claimed_task>().async_finish({}, z.done()); }});
  }
}

}  // namespace
}  // namespace of_queues

table queue_rows() {
  using namespace of_queues;
  const recipe on{.remains = {"/q/tasks", "/q/taken", "/q/later", "/q/dead", "/q/workers", "/q/idle", "/q/producers",
                              "/q/offers", "/q/offers/stuck-0", "/done/*"},
                  .set_up = [](scene& world) { world.ensure("/done"); },
                  .wind_up = work_off};
  const auto puts_one = putting("put", of_queues::put);
  auto posts = named("work_queue.put/line", puts_one);
  posts.prepare = open_line;
  const auto supply_two = [](party& p) {
    supply(p);
    supply(p);
  };
  // The rival supplies the task of the first call.
  const auto idles = named("work_queue.take/idle", taking([](party& p) {
                             if (p.index == 2) supply(p);
                           }));
  return {
      {on, accepting(puts_one), {puts_one}},
      {on, accepting(putting("put_many", put_many)), {puts_one}},
      {on, accepting(posts), {puts_one}},
      {on, taking(), {taking()}},
      {on, idles, {puts_one}},
      {on, named("work_queue.take/assigned", taking(queue_behind_a_worker)), {putting("put_many", put_many)}},
      {on, {"work_queue.take_many", supply_two, take_many}, {taking()}},
      {on, {"work_queue.try_take", supply, try_take}, {taking()}},
      {on, accepting(finish()), {taking()}},
      {on, accepting(fail("retry", after_failure::retry)), {taking({})}},
      {on, accepting(fail("put_back", after_failure::put_back)), {taking({})}},
      {on, accepting(fail("dead_letter", after_failure::dead_letter)), {taking()}},
      {on, accepting(release("work_queue", taking())), {taking({})}},
      {on, retry(), {discard()}},
      {on, discard(), {retry()}},
      {on, {"work_queue.status", supply, of_queues::status}, {puts_one}},
      {on, {"work_queue.dead_letters", aim_at_letter, dead_letters}, {retry()}},
  };
}

}  // namespace zkr::sweep

// The workloads of the work queue.
#include <algorithm>

#include "crowds/crowd.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

namespace zkr::bench {
namespace {

using steady = std::chrono::steady_clock;

const work_queue_options queue_options{.path = "/queue", .capacity = 20'000};

void put_directly(crowd& run, int tasks) {
  (void)work_queue(run.direct, queue_options).put_many(std::vector(static_cast<std::size_t>(tasks), payload)).value();
}

void producers(crowd& run) {
  constexpr int repeats = 5;
  const auto queue = run.objects<work_queue>(queue_options);
  const auto put = [&](int times) {
    run.launch(
        times, [&](int i) { return queue(i).put(payload, run.wait); },
        [&](int i, auto done) { queue(i).async_put(payload, std::move(done), run.wait); });
    run.join();
  };
  put(1);  // An object's first put also creates its marker.
  run.start();
  put(repeats);
  const int expected = (repeats + 1) * run.size;
  if (!run.has_failed() && work_queue(run.direct, queue_options).status().value().total_put != expected) {
    run.fail("the number of tasks is wrong");
  }
  run.finish(repeats * run.size);
}

/// The first producer that joins the line gets no more replies. The others put on.
void paused_producer(crowd& run) {
  constexpr int repeats = 5;
  const auto queue = run.objects<work_queue>(queue_options);
  put_directly(run, 1);
  (void)run.direct.create("/queue/offers");  // The first attempt to join the line must succeed.
  std::mutex guard;
  std::vector<steady::duration> slowest;
  run.start();
  run.tell("pause .1.100.");  // The name of an offer has its number of tasks and of bytes.
  run.launch_threads([&](int i) {
    steady::duration own{};
    std::vector<result<std::int64_t>> outcomes;  // They are checked last, which leaves out the paused producer.
    for (int done = 0; done < repeats; ++done) {
      const auto began = steady::now();
      outcomes.push_back(queue(i).put(payload, run.wait));
      own = std::max(own, steady::now() - began);
    }
    for (const auto& one : outcomes) run.check(one);
    const std::scoped_lock lock(guard);
    slowest.push_back(own);
  });
  run.until([&] {
    const std::scoped_lock lock(guard);
    return std::ssize(slowest) >= run.size - 1;
  });
  const std::scoped_lock lock(guard);
  run.finish(repeats * (run.size - 1), std::ranges::max(slowest));
}

/// `size` idle workers get `tasks` at once. The run ends when all have begun, or after 10 s for a backlog.
void feed_workers(crowd& run, int tasks, steady::duration work) {
  const auto queue = run.objects<work_queue>(queue_options);
  std::atomic<int> begun = 0;
  run.launch_threads([&](int i) {
    run.check(queue(i).run([&](claimed_task&) {
      ++begun;
      std::this_thread::sleep_for(work);
      return work_outcome::done;
    }));
  });
  run.until_children("/queue/idle", run.size);
  run.start();
  put_directly(run, tasks);
  const auto enough = steady::now() + 10s;
  run.until([&] { return begun >= tasks || (begun > run.size && steady::now() > enough); });
  run.finish(begun);
}

/// Like a backlog for idle workers, while another worker holds 10,000 tasks.
void beside_held_tasks(crowd& run) {
  constexpr std::size_t count = 10'000;
  work_queue holder(run.direct, queue_options);
  for (std::size_t put = 0; put < count; put += work_queue::max_put_batch) put_directly(run, work_queue::max_put_batch);
  std::vector<std::vector<claimed_task>> held;
  for (std::size_t taken = 0; taken < count; taken += held.back().size()) {
    held.push_back(holder.take_many(work_queue::max_take_batch).value());
  }
  feed_workers(run, 300, 20ms);
}

/// Each task is put when all workers are idle. The first few find a line that has never moved.
void single_tasks(crowd& run) {
  constexpr int first_tasks = 2;
  constexpr int tasks = 30;
  const auto queue = run.objects<work_queue>(queue_options);
  std::atomic<int> begun = 0;
  run.launch_threads([&](int i) {
    run.check(queue(i).run([&](claimed_task&) {
      ++begun;
      return work_outcome::done;
    }));
  });
  run.until_children("/queue/idle", run.size);
  for (int put = 0; put < first_tasks + tasks; ++put) {
    if (put == first_tasks) run.start();
    put_directly(run, 1);
    run.until([&] { return begun > put; });
    run.until_children("/queue/idle", run.size);
  }
  run.finish(tasks);
}

/// Puts tasks for `size` processes of the tool.
void backlog(crowd& run) {
  put_directly(run, 20 * run.size);
  run.finish(20 * run.size);
}

void dead_letters(crowd& run) {
  put_directly(run, run.size);
  work_queue queue(run.direct, queue_options);
  for (int left = run.size; left > 0; --left) queue.take().value().fail("broken", after_failure::dead_letter).value();
  run.finish(run.size);
}

}  // namespace

workloads queue_workloads() {
  return {{"producers", producers},
          {"paused-producer", paused_producer},
          {"workers", [](crowd& run) { feed_workers(run, std::clamp(25 * run.size, 100, 1000), 20ms); }},
          {"burst", [](crowd& run) { feed_workers(run, run.size, 1h); }},
          {"held-tasks", beside_held_tasks},
          {"single-tasks", single_tasks},
          {"backlog", backlog},
          {"dead-letters", dead_letters}};
}

}  // namespace zkr::bench

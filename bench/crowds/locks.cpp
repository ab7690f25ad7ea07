// The workloads of locks, barriers and elections.
#include "crowds/crowd.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/multi_lock.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

namespace zkr::bench {
namespace {

template <typename Objects>
void launch_acquire(crowd& run, int repeats, const Objects& lock) {
  run.launch(
      repeats, [lock](int i) { return lock(i).acquire(); },
      [lock](int i, auto done) { lock(i).async_acquire(std::move(done)); });
}

void mutex_turns(crowd& run) {
  const auto lock = run.objects<mutex>(mutex_options{.path = "/lock"});
  (void)mutex(run.direct, {.path = "/lock"}).acquire().value();
  run.start();
  launch_acquire(run, 3, lock);
  run.join();
  run.finish(3 * run.size);
}

void mutex_waiters(crowd& run) {
  const auto lock = run.objects<mutex>(mutex_options{.path = "/lock"});
  run.keep_results();
  run.start();
  launch_acquire(run, 1, lock);
  run.until_children("/lock", run.size);
  run.settle();
  run.finish(run.size);
}

/// The calls have different IDs, and wait behind a reservation.
void reserve_waiters(crowd& run) {
  constexpr int seconds = 3;
  const auto lock = run.objects<mutex>(mutex_options{.path = "/lock"});
  (void)mutex(run.direct, {.path = "/lock"}).reserve("first", 1h).value();
  run.launch_threads([&](int i) { run.check(lock(i).reserve(std::to_string(i), 1h)); });
  run.until_children("/lock", 3 * run.size + 1);
  run.start();
  std::this_thread::sleep_for(std::chrono::seconds(seconds));
  run.finish(seconds * run.size);
}

void held_mutexes(crowd& run) {
  auto& far = run.connect();
  std::deque<mutex> locks;
  for (int i = 0; i < run.size; ++i) locks.emplace_back(far, mutex_options{.path = "/locks/" + std::to_string(i)});
  run.keep_results();
  run.start();
  launch_acquire(run, 1, [&](int i) -> mutex& { return locks[static_cast<std::size_t>(i)]; });
  run.join();
  run.finish(run.size);
}

void readers_behind_writer(crowd& run) {
  const shared_mutex_options options{.path = "/lock"};
  const auto lock = run.objects<shared_mutex>(options);
  auto writer = shared_mutex(run.direct, options).acquire().value();
  run.keep_results();
  run.start();
  run.launch_threads([&](int i) { run.record(lock(i).acquire_shared()); });
  run.until_children("/lock", run.size + 1);
  run.settle();
  run.check(writer.release());
  run.join();
  run.finish(run.size);
}

void free_permits(crowd& run) {
  const semaphore_options options{.path = "/pool", .permits = run.size};
  const auto pool = run.objects<semaphore>(options);
  run.check(semaphore(run.direct, options).acquire());
  run.until_children("/pool/leases", 0);
  run.keep_results();
  run.start();
  launch_acquire(run, 1, pool);
  run.join();
  run.finish(run.size);
}

void released_permits(crowd& run) {
  const semaphore_options options{.path = "/pool", .permits = run.size};
  const auto pool = run.objects<semaphore>(options);
  std::vector<permit> held(static_cast<std::size_t>(run.size));
  for (auto& one : held) one = semaphore(run.direct, options).acquire().value();
  run.keep_results();
  launch_acquire(run, 1, pool);
  run.until_children("/pool/locks", run.size);
  run.start();
  held.clear();
  run.join();
  run.finish(run.size);
}

void many_locks_at_once(crowd& run) {
  multi_lock all(run.connect());
  multi_lock creates_paths(run.direct);
  for (int i = 0; i < run.size; ++i) {
    for (auto* one : {&all, &creates_paths}) one->add(mutex_options{.path = "/locks/" + std::to_string(i)});
  }
  run.check(creates_paths.acquire().value().release(call_options{}));
  run.keep_results();
  run.start();
  run.record(all.acquire());
  run.finish(run.size);
}

void barrier_waiters(crowd& run) {
  const barrier_options options{.path = "/barrier"};
  const auto gate = run.objects<barrier>(options);
  barrier(run.direct, options).set().value();
  run.start();
  run.launch_threads([&](int i) { run.check(gate(i).wait()); });
  run.settle();
  run.check(barrier(run.direct, options).lift());
  run.join();
  run.finish(run.size);
}

void double_barrier_members(crowd& run) {
  const auto clients = run.connect(run.size);
  run.start();
  run.launch_threads([&](int i) {
    double_barrier gate(*clients[static_cast<std::size_t>(i)],
                        {.path = "/barrier", .member_count = run.size, .id = std::to_string(i)});
    if (auto member = gate.enter(); run.check(member)) run.check(member->leave());
  });
  run.join();
  run.finish(run.size);
}

/// Each candidate leads once, and resigns at once.
template <typename Election, typename Options>
void terms(crowd& run) {
  const auto election = run.objects<Election>(Options{.path = "/election"});
  run.start();
  run.launch_threads([&](int i) { run.check(election(i).campaign()); });
  run.join();
  run.finish(run.size);
}

/// Counts only the observers of an election with `size` candidates, while candidates join or leaders resign.
template <bool Handoffs>
void observed_election(crowd& run) {
  constexpr int observers = 10;
  constexpr int changes = 10;
  std::deque<leader_election> candidates;
  std::vector<leadership> terms(static_cast<std::size_t>(run.size + changes));
  std::atomic<int> elected = 0;
  const auto add_candidate = [&] {
    const auto number = candidates.size();
    candidates.emplace_back(run.direct, leader_election_options{.path = "/election", .id = std::to_string(number)})
        .async_campaign([&, number](result<leadership> won) {
          if (run.check(won)) terms[number] = *std::move(won);
          ++elected;
        });
  };
  add_candidate();
  run.until([&] { return elected == 1; });
  for (int i = 1; i < run.size; ++i) add_candidate();
  run.until_children("/election", run.size);

  std::deque<std::atomic<int>> leaders;
  std::deque<subscription> subscriptions;
  for (auto* one : run.connect(observers)) {
    subscriptions.push_back(leader_election(*one, {.path = "/election"})
                                .observe([&seen = leaders.emplace_back(-1)](const leader_change& now) {
                                  if (now.leader) seen = std::stoi(now.leader->id);
                                }));
  }
  const auto until_all_see = [&](int leader) {
    for (const auto& seen : leaders) run.until([&] { return seen == leader && elected > leader; });
  };
  until_all_see(0);
  run.start();
  for (int i = 0; i < changes; ++i) {
    if (Handoffs) {
      run.check(terms[static_cast<std::size_t>(i)].release());
      until_all_see(i + 1);
    } else {
      add_candidate();
      std::this_thread::sleep_for(50ms);  // An observer would read changes in quick succession together.
    }
  }
  run.settle();
  run.finish(changes * observers);
}

}  // namespace

workloads lock_workloads() {
  return {{"mutex", mutex_turns},
          {"mutex-waiters", mutex_waiters},
          {"reserve-waiters", reserve_waiters},
          {"held-mutexes", held_mutexes},
          {"readers", readers_behind_writer},
          {"free-permits", free_permits},
          {"released-permits", released_permits},
          {"multi-lock", many_locks_at_once},
          {"barrier", barrier_waiters},
          {"double-barrier", double_barrier_members},
          {"election", terms<leader_election, leader_election_options>},
          {"claim-election", terms<claim_election, claim_election_options>},
          {"observed-joins", observed_election<false>},
          {"observed-handoffs", observed_election<true>}};
}

}  // namespace zkr::bench

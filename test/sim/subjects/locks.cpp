#include <algorithm>

#include "recipes/common/contenders/locking.hpp"
#include "recipes/mutex/mutex_queue.hpp"
#include "sim/subjects/subjects.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

namespace zkr::testing {
namespace {

/// Turns a lock into a shared one, which `done` is given, in what is left of a wait.
void share(const operations& client, shared_mutex& mutex, held_lock lock, handler<grant> done, call_options wait,
           time_point deadline) {
  if (wait.timeout) wait.timeout = std::max(deadline - recipes::clock_now(client), duration::zero());
  const auto kept = std::make_shared<held_lock>(std::move(lock));
  mutex.async_downgrade(
      *kept,
      [kept, done = std::move(done)](const result<void>& ended) mutable {
        if (!ended) return done(ended.error());
        grant& held = *kept;
        done(std::move(held));
      },
      std::move(wait));
}

void acquire_and_downgrade(const operations& client, shared_mutex_options options, handler<grant> done,
                           call_options wait) {
  shared_mutex mutex(client, std::move(options));
  const auto deadline = deadline_after(recipes::clock_now(client), wait.timeout.value_or(duration::zero()));
  auto then = [client, mutex, wait, deadline, done = std::move(done)](result<held_lock> got) mutable {
    if (!got) return done(std::move(got).error());
    share(client, mutex, *std::move(got), std::move(done), std::move(wait), deadline);
  };
  mutex.async_acquire(std::move(then), std::move(wait));
}

void request_revocation(const operations& client, grant& held) {
  mutex(client, {.path = std::string(parent_path(held.path()))})
      .async_request_revocation({.id = {}, .path = held.path(), .fencing_token = held.fencing_token()},
                                [](const result<void>&) {});
}

/// Starts several acquisitions on one client, which then share listings. The first to end cancels the others.
void acquire_first_of(unsigned count, const operations& client, const recipes::contender_settings& queue,
                      handler<held_lock> done, const call_options& wait) {
  struct race {
    handler<held_lock> done;
    std::stop_source stop = {};
    std::optional<std::stop_callback<std::function<void()>>> forward = std::nullopt;
  };
  const auto all = std::make_shared<race>();
  all->done = std::move(done);
  all->forward.emplace(wait.stop, [stop = all->stop]() mutable { stop.request_stop(); });
  const auto ended = [all](result<held_lock> got) {
    if (!all->done) return;
    auto first = std::exchange(all->done, nullptr);
    all->stop.request_stop();
    first(std::move(got));
  };
  for (; count > 0; --count) {
    recipes::async_acquire(client, queue, ended, {.timeout = wait.timeout, .stop = all->stop.get_token()});
  }
}

}  // namespace

exploration_subject mutex_subject() {
  return {.name = "mutex",
          .acquire =
              [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
                mutex(client, {.path = "/m", .id = id})
                    .async_acquire(as_grant<held_lock>(std::move(done)), std::move(wait));
              },
          .own_nodes = {"/m/"},
          .most_watchers = 3,  // the two contenders behind it, and the contender itself
          .rare_events = holder_events(),
          .trees = {"/m"},
          .rewrite = request_revocation};
}

exploration_subject mutex_long_queue_subject() {
  auto subject = mutex_subject();
  subject.name = "mutex_long_queue";
  subject.acquire = [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
    auto queue = recipes::mutex_queue({.path = "/m", .id = id, .temporary_path = true});
    // Some contenders find the queue too short for marks. They also stand for Curator and for earlier releases.
    queue.marks_from = static_cast<std::uint8_t>(recipes::random_number(client) % 5 / 2);
    const auto count = recipes::random_number(client) % 3 == 0 ? 5U : 1U;
    acquire_first_of(count, client, queue, as_grant<held_lock>(std::move(done)), wait);
  };
  // A writer leaves no mark, and may leave a reader in its place.
  subject.acquire_shared = [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
    acquire_and_downgrade(client, {.path = "/m", .id = id}, std::move(done), std::move(wait));
  };
  subject.most_watchers = 0;  // The watches of cancelled acquisitions stay behind.
  return subject;
}

exploration_subject shared_mutex_subject() {
  return {.name = "shared_mutex",
          .acquire =
              [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
                shared_mutex(client, {.path = "/s", .id = id})
                    .async_acquire(as_grant<held_lock>(std::move(done)), std::move(wait));
              },
          .own_nodes = {"/s/"},
          .acquire_shared =
              [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
                shared_mutex(client, {.path = "/s", .id = id})
                    .async_acquire_shared(as_grant<held_lock>(std::move(done)), std::move(wait));
              },
          .rare_events = holder_events(),
          .trees = {"/s"},
          .rewrite = request_revocation};
}

exploration_subject shared_mutex_downgrade_subject() {
  auto subject = shared_mutex_subject();
  subject.name = "shared_mutex_downgrade";
  subject.acquire_shared = [from_the_first = std::move(subject.acquire_shared)](
                               const operations& client, const std::string& id, handler<grant> done,
                               call_options wait) {
    const bool downgrades = id.front() % 3 == 0;
    if (!downgrades) return from_the_first(client, id, std::move(done), std::move(wait));
    acquire_and_downgrade(client, {.path = "/s", .id = id}, std::move(done), std::move(wait));
  };
  return subject;
}

exploration_subject semaphore_subject() {
  constexpr std::int32_t permits = 2;
  return {.name = "semaphore",
          .acquire =
              [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
                semaphore(client, {.path = "/s", .permits = permits, .id = id, .temporary_path = true})
                    .async_acquire(as_grant<permit>(std::move(done)), std::move(wait));
              },
          .own_nodes = {"/s/locks/", "/s/leases/"},
          .permits = permits,
          .rare_events = common_events(),
          .trees = {"/s"}};
}

}  // namespace zkr::testing

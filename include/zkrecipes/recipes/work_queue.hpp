#pragma once

/// @file
/// A bounded queue of tasks, each of which is finished at most once.
///
/// See docs/recipes/work_queue.md.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/detail/move_assign.hpp"
#include "zkrecipes/grant.hpp"
#include "zkrecipes/recipes/work_outcome.hpp"

namespace zkr {

namespace recipes::tasks {
struct claim_link;
class queue_service;
}  // namespace recipes::tasks

/// Options for a work_queue. Give all producers the same `capacity`, and all workers the same retry options,
/// because the oldest worker applies its own to the tasks of dead workers.
struct work_queue_options {
  /// The path of the queue. The first put or take creates it, together with missing parents. All znodes below it belong
  /// to the queue, and the servers never delete a queue automatically.
  std::string path;
  std::string id = {};  ///< The name of this worker, which `zkr who` shows. It may have up to 1,024 bytes.
  /// The number of tasks at which put() fails, from 1 to 20,000. Running and delayed tasks and dead letters count too.
  /// The servers need memory for `capacity` * `max_task_bytes`.
  std::size_t capacity = 10'000;
  std::size_t max_task_bytes = 4096;  ///< The maximum size of a task's data, from 1 to 200,000 bytes.
  /// After this many failed attempts, a task becomes a dead letter. At least 1. A worker whose attempts fail leaves a task's
  /// last attempt to other workers that are active. New tasks go to every worker, so the value must be at least 2 to
  /// protect them from a broken worker. A worker is one work_queue object, and a new object has no record of failures.
  /// A broken host that starts a process for each work_queue::try_take() can therefore still make dead letters.
  std::int32_t max_attempts = 5;
  /// The delay after a task's first failed attempt, from 0 to `max_retry_delay`. It doubles with each further attempt.
  /// The task is then taken before new tasks.
  duration retry_delay = std::chrono::seconds(1);
  duration max_retry_delay = std::chrono::minutes(10);  ///< The longest delay between two attempts, at most 7 days.
  /// How long a worker may hold a task. After that, the claim is lost and the attempt has failed. If it is unset, a
  /// worker that hangs keeps its task for as long as its session lives. A last attempt can wait for the end of another
  /// worker's long task.
  time_limit task_time_limit = std::nullopt;
  /// ACL for the queue's znodes. Producers and workers need the permissions to create, delete, read and write. If it is
  /// empty, client_options::default_acl is used. While producers use two passwords for one `digest` user, a task can
  /// get the ACL with the other producer's password.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// What happens to a task that its worker does not finish.
enum class after_failure : std::uint8_t {
  retry,  ///< The attempt counts. The task runs again after a delay, or becomes a dead letter after its last attempt.
  dead_letter,  ///< The task becomes a dead letter at once.
  put_back,     ///< The attempt does not count, and the task is ready again without a delay.
};

/// A task that this process has claimed. At most one worker sees grant::held() return true for a task, and
/// grant::fencing_token() increases with each attempt.
///
/// Releasing or destroying the object before finish() counts as a failed attempt. There is one exception: a task that arrives
/// through zkr::async() is put back if you have not called id(), data(), attempt() or finish(). Asio discards a result that
/// loses a race, as in `take || timer`.
///
/// @par Thread safety
/// As for zkr::grant. finish() and fail() are thread-safe too.
class [[nodiscard]] claimed_task : public grant {
 public:
  /// Creates an empty object, which holds no task.
  claimed_task() noexcept = default;
  /// Takes over another task and leaves it empty.
  claimed_task(claimed_task&&) noexcept = default;
  /// Releases this task as the destructor does, and takes over the other one.
  claimed_task& operator=(claimed_task&& other) noexcept {
    return detail::move_assign<grant>(*this, other, &claimed_task::link_);
  }
  /// Wraps a claim. The library calls this constructor; applications do not need it.
  claimed_task(grant&& given, std::shared_ptr<recipes::tasks::claim_link> link) noexcept;

  /// Returns the number that work_queue::put() returned for this task, or 0 for an empty object.
  [[nodiscard]] std::int64_t id() const noexcept;
  /// Returns the task's data. The reference stays valid as long as this object.
  [[nodiscard]] const std::string& data() const noexcept ZKRECIPES_LIFETIME_BOUND;
  /// Returns the number of this attempt, starting at 1.
  [[nodiscard]] std::int32_t attempt() const noexcept;

  /// Deletes the task and applies `writes`, in one transaction. On success, held() is false.
  ///
  /// For each task, at most one such transaction is ever applied. A lost reply is resolved while the session lives.
  ///
  /// @param writes Your own writes, which may be empty.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// - `ownership_lost`: the claim has ended.
  /// - An error of one of `writes`, such as `bad_version`: nothing was applied, and you still hold the task. A failed
  ///   transaction::only_while() for another grant is reported as `bad_version` too. After a lost reply, any other error has
  ///   outcome::unknown, because the servers can still apply the first attempt while you hold the task.
  /// - `timed_out`, `cancelled`, `session_lost`, `closed`, with outcome::unknown: either the transaction is applied, or the
  ///   task runs again.
  /// - `invalid_state`: an earlier call has not completed.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<void> finish(transaction writes = {}, call_options wait = {});
  /// Asynchronous form of finish(). `done` runs on the client's executor, and this object may be destroyed before that.
  void async_finish(transaction writes, handler<void> done, call_options wait = {});

  /// Gives the task up. held() becomes false immediately.
  ///
  /// @param reason The text for the dead letter, if the task becomes one. It is cut after 1,024 bytes.
  /// @param next What happens to the task.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// The errors of grant::release(), and `quota_exceeded` if a hard quota has no room for the delay or the dead letter. The
  /// task is then ready again at once. It is not lost after any of these errors.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  result<void> fail(std::string reason, after_failure next = after_failure::retry, call_options wait = {});
  /// Asynchronous form of fail(). `done` runs on the client's executor, and this object may be destroyed before that.
  void async_fail(std::string reason, after_failure next, handler<void> done, call_options wait = {});

 private:
  friend class work_queue;
  /// Marks a task that the application may never receive. zkr::async_start() calls this function.
  friend void may_be_discarded(claimed_task& task) noexcept;

  std::shared_ptr<recipes::tasks::claim_link> link_;
};

/// The numbers of tasks and workers of a work_queue. They are not one atomic snapshot.
struct work_queue_status {
  std::size_t ready = 0;         ///< Tasks that a worker can take now.
  std::size_t running = 0;       ///< Tasks that are claimed or assigned. Their worker may have died.
  std::size_t delayed = 0;       ///< Tasks that wait for their next attempt.
  std::size_t dead = 0;          ///< Dead letters.
  std::size_t stored = 0;        ///< All tasks that count towards the capacity.
  std::size_t capacity = 0;      ///< The work_queue_options::capacity of the latest producer.
  std::int64_t total_put = 0;    ///< How many tasks were ever put.
  std::size_t workers = 0;       ///< The work_queue objects that have asked for a task in their current session.
  std::size_t idle_workers = 0;  ///< The workers that are waiting for a task.
};

/// A task that is no longer attempted.
struct dead_letter {
  std::int64_t id = 0;        ///< The number that work_queue::put() returned.
  std::string data;           ///< The task's data.
  std::int32_t attempts = 0;  ///< How often the task was attempted.
  std::string reason;         ///< Why the last attempt failed.
  /// False if an ACL hides the task's data, or its attempts and reason, from this client. The hidden members are empty.
  bool readable = true;
};

/// A bounded queue of tasks. Each task is attempted until one worker finishes it, or until it becomes a dead letter.
/// The client that makes a task a dead letter reports `cancelled` to observer::on_background_error().
///
/// The queue is not a message broker: all tasks are in the memory of every server. See docs/recipes/work_queue.md.
///
/// Copies refer to the same producer and the same worker. Pending calls and claimed tasks may outlive the object. Every
/// function fails with `invalid_path` or `invalid_argument` if an option is invalid, with `data_inconsistency` if the
/// queue's znodes are damaged, and with `would_deadlock` if it would block in a callback.
///
/// The oldest worker takes back the tasks of dead workers, and makes delayed tasks ready. Without a worker, status()
/// goes on counting them as running or delayed. A stalled or dead idle worker delays a task by a few seconds. If the
/// worker that assigned the task has ended too, the task waits for the session's expiry. After 2^29 to 2^30 attempts,
/// `zkr doctor` asks for a reset of the queue's sequence counters.
///
/// Curator's `DistributedQueue` and kazoo's `Queue` and `LockingQueue` cannot share a queue with this recipe.
///
/// @par Throughput
/// With a backlog, take() and claimed_task::finish() take one round trip each, and run() sends the two together. The
/// queue's depth does not matter. For short tasks, use put_many(), take_many() and claimed_task::async_finish().
/// @par Quotas
/// A worker has to create znodes before it can delete a task. Under a hard quota on the queue or an ancestor, put()
/// therefore fails with `quota_exceeded` while there is still room to empty the queue. Allow for 8 znodes, 2 for each
/// task, 1 for each producer, and a reserve for the workers. The reserve is the largest of 3, 2 for each worker, and 1
/// for each of the first 512 tasks. With a limit of bytes, allow for 64 bytes per task besides its data, and 4 KiB.
///
/// If the quota fills up anyway, no task is lost. Workers report the quota, and wait until it has room for two znodes.
/// Meanwhile, a failed task can be retried without a delay, and beyond `max_attempts`.
/// @par Thread safety
/// All member functions are thread-safe. Concurrent calls share transactions.
class work_queue {
 public:
  /// The most tasks that one call of put_many() accepts.
  static constexpr std::size_t max_put_batch = 1000;
  /// The most tasks that one call of take_many() returns.
  static constexpr std::size_t max_take_batch = 256;

  /// Creates a handle for the queue. The constructor does not contact the server.
  work_queue(operations client, work_queue_options options);

  /// Adds a task, and returns its ID. IDs start at 1 and have no gaps. A lost reply is resolved while the session lives.
  ///
  /// @param data The task's data.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// - `overloaded`: the queue is full. The call does not wait for room.
  /// - `quota_exceeded`: the task would leave the workers too little of a hard quota.
  /// - `too_large`: `data` exceeds work_queue_options::max_task_bytes.
  /// - `timed_out`, `cancelled`, `session_lost`, `closed`: the outcome is unknown if the task may have been added.
  /// - An error from the server, such as `no_auth`.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<std::int64_t> put(std::string data, call_options wait = {});
  /// Asynchronous form of put(). `done` runs on the client's executor. Tasks are added in the order of the calls.
  void async_put(std::string data, handler<std::int64_t> done, call_options wait = {});

  /// Adds all of the tasks or none, with consecutive IDs. It returns the first ID.
  ///
  /// @par Errors
  /// The errors of put(). `invalid_argument` if there are no tasks or more than max_put_batch, and `too_large` if they do
  /// not fit into client_options::max_request_bytes.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` (default: 15 s) plus 100 ms.
  [[nodiscard]] result<std::int64_t> put_many(std::vector<std::string> data, call_options wait = {});
  /// Asynchronous form of put_many(). `done` runs on the client's executor.
  void async_put_many(std::vector<std::string> data, handler<std::int64_t> done, call_options wait = {});

  /// Works on tasks until `wait` ends: takes one at a time, calls `work` on the calling thread, and ends the attempt. To
  /// work on several tasks at once, call the function on several threads.
  ///
  /// The task is finished if `work` returns work_outcome::done. The attempt fails if it returns work_outcome::failed or
  /// throws. The exception also goes to
  /// observer::on_callback_exception(), and the loop goes on. `work` may call claimed_task::finish() or
  /// claimed_task::fail() itself. If its last call of claimed_task::finish() fails, so does the attempt.
  ///
  /// When `wait` ends during a task, grant::at_risk() fires, and the function returns after `work` has. After
  /// work_outcome::stopped, the task is put back if `wait` has ended, and otherwise the attempt fails. An attempt that
  /// exceeds `task_time_limit` always fails. After a stop through `wait`, returning or throwing the error `cancelled` means
  /// work_outcome::stopped, so `work` may pass the same stop token to its own calls.
  ///
  /// To shut down, end `wait` and let this function return before you close the client. Closing it earlier costs the current
  /// task an attempt, as a crash does.
  ///
  /// @param work What to do with a task.
  /// @param wait Timeout (default: no limit) and stop token.
  /// @return The reason why the loop ended: an error of take(), or `invalid_argument` if `work` is empty.
  result<void> run(work_function<claimed_task> work, call_options wait = {});

  /// Waits for a task and claims it. The wait continues across reconnects and session expiry, and while a hard quota
  /// has no room for the claim.
  ///
  /// @param wait Timeout (default: no limit) and stop token.
  /// @par Errors
  /// `timed_out`, `cancelled`, `closed`, or an error from the server such as `no_auth`. The outcome is unknown if a claim was
  /// already sent. Its task is put back, but loses an attempt if the session ends first.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<claimed_task> take(call_options wait = {});
  /// Asynchronous form of take(). `done` runs on the client's executor.
  void async_take(handler<claimed_task> done, call_options wait = {});

  /// Waits for at least one task, and claims up to `most` in one transaction. Each task has its own claim.
  /// A task that has failed before comes alone in its last attempt.
  ///
  /// If the worker dies, every task that it has claimed loses an attempt, including those that it has not started.
  ///
  /// @par Errors
  /// The errors of take(), and `invalid_argument` unless `most` is from 1 to max_take_batch.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` (default: no limit) plus 100 ms.
  [[nodiscard]] result<std::vector<claimed_task>> take_many(std::size_t most, call_options wait = {});
  /// Asynchronous form of take_many(). `done` runs on the client's executor.
  void async_take_many(std::size_t most, handler<std::vector<claimed_task>> done, call_options wait = {});

  /// Claims a task if the connected server shows one as ready. Otherwise the result is empty. That includes tasks that
  /// were put back, tasks whose delay has passed, and the tasks of dead workers. It does not include a retry that this
  /// worker leaves to others.
  ///
  /// @par Errors
  /// The errors of take(), and `quota_exceeded` if a hard quota has had no room for the claim for several seconds.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` (default: 15 s) plus 100 ms.
  [[nodiscard]] result<maybe<claimed_task>> try_take(call_options wait = {});
  /// Asynchronous form of try_take(). `done` runs on the client's executor.
  void async_try_take(handler<maybe<claimed_task>> done, call_options wait = {});

  /// Counts the tasks and workers, without listing them. The result comes from the connected server and may be stale.
  ///
  /// @par Errors
  /// `no_node` if the queue has never been used, `timed_out`, `cancelled`, `closed`, or an error from the server.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` (default: 15 s) plus 100 ms.
  [[nodiscard]] result<work_queue_status> status(call_options wait = {}) const;
  /// Asynchronous form of status(). `done` runs on the client's executor.
  void async_status(handler<work_queue_status> done, call_options wait = {}) const;

  /// Reads up to `most` dead letters, starting with the lowest ID.
  ///
  /// @par Errors
  /// The errors of status().
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` (default: 15 s) plus 100 ms.
  [[nodiscard]] result<std::vector<dead_letter>> dead_letters(std::size_t most, call_options wait = {}) const;
  /// Asynchronous form of dead_letters(). `done` runs on the client's executor.
  void async_dead_letters(std::size_t most, handler<std::vector<dead_letter>> done, call_options wait = {}) const;

  /// Returns a dead letter to the queue, with its ID and a new set of attempts. If the task is delayed instead, this ends
  /// its delay and keeps its attempts. If a reply is lost, the servers can apply that attempt late, to the same task's next
  /// dead letter. That cannot happen after the client has been closed.
  ///
  /// @par Errors
  /// - `no_node`: there is no such dead letter or delayed task. The outcome is unknown if a reply was lost and the task is gone by now.
  /// - `timed_out`, `cancelled`, `closed`: the outcome is unknown, and you can call the function again.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` (default: 15 s) plus 100 ms.
  [[nodiscard]] result<void> retry(std::int64_t id, call_options wait = {});
  /// Asynchronous form of retry(). `done` runs on the client's executor.
  void async_retry(std::int64_t id, handler<void> done, call_options wait = {});

  /// Deletes a dead letter, which makes room for another task.
  ///
  /// @par Errors
  /// The errors of retry(). A delayed task cannot be discarded.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` (default: 15 s) plus 100 ms.
  [[nodiscard]] result<void> discard(std::int64_t id, call_options wait = {});
  /// Asynchronous form of discard(). `done` runs on the client's executor.
  void async_discard(std::int64_t id, handler<void> done, call_options wait = {});

 private:
  std::shared_ptr<recipes::tasks::queue_service> service_;
};

}  // namespace zkr

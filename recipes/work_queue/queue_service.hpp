#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <vector>

#include "recipes/work_queue/task_machine.hpp"

namespace zkr::recipes::tasks {

/// The outcome of a transaction that finishes several tasks. It is sent as a message to the machine of each task's claim.
enum class shared_outcome : std::uint8_t { applied, not_applied, unknown };

/// Finishes tasks for which the caller has no further writes. Tasks that arrive while a transaction is in flight share the
/// next transaction. Only the client's inner strand uses this class.
class shared_finish : public std::enable_shared_from_this<shared_finish> {
 public:
  struct member {
    std::string claim_path;
    std::int64_t task_id = 0;
    std::int64_t session_id = 0;
    std::weak_ptr<driver> receiver;
  };

  explicit shared_finish(std::shared_ptr<const queue_setup> setup) : setup_(std::move(setup)) {}
  void add(member one);

 private:
  void send();

  const std::shared_ptr<const queue_setup> setup_;
  std::deque<member> waiting_;
  bool in_flight_ = false;
};

/// One call that puts or takes tasks. From its submission to its result, only the client's inner strand uses it.
struct queue_call {
  std::shared_ptr<queue_service> service;  ///< Keeps the machine running.
  handler<void> done;
  bool abandoned = false;  ///< The caller has stopped waiting.
  bool in_flight = false;  ///< The machine has sent a put's transaction, or a take's reads.

  // To put:
  std::vector<std::string> data;
  std::int64_t first_id = 0;

  // To take:
  std::size_t most = 0;
  bool waits = true;
  bool has_swept = false;       ///< For try_take(): the sweeper's steps have been started since this call was made.
  std::size_t granting = 0;     ///< Claims that exist, but still wait for their lease.
  std::size_t claims_sent = 0;  ///< The transactions that may have claimed a task for this call.
  struct granted_task {
    claimed_task task;
    std::shared_ptr<claim_link> link;
  };
  std::vector<granted_task> tasks;

  [[nodiscard]] bool takes() const noexcept { return most != 0; }
  /// Returns the claimed tasks to the queue, without counting their attempts.
  void put_tasks_back();
  /// Hands the tasks to the application, except those that a closing client has put back.
  [[nodiscard]] result<std::vector<claimed_task>> receive_tasks();
};
using queue_calls = std::deque<std::shared_ptr<queue_call>>;

/// Carries calls from any thread to a machine.
struct call_inbox {
  std::mutex mutex;
  queue_calls calls;               // guarded by mutex
  std::weak_ptr<driver> receiver;  // guarded by mutex
  bool running = false;            // guarded by mutex
};

/// A machine that serves calls for as long as its queue_service exists.
class serving_machine : public task_machine {
 protected:
  serving_machine(std::shared_ptr<const queue_setup> setup, std::shared_ptr<call_inbox> inbox)
      : task_machine(std::move(setup)), inbox_(std::move(inbox)) {}

  /// Starts the next step for `waiting_`. It is called only in a session, and not while `busy_` is set.
  virtual void serve() = 0;
  /// Forgets everything that belongs to the session.
  virtual void forget_session() = 0;

  /// Collects new calls, drops abandoned ones, and calls serve() if possible.
  void resume();
  /// Ends the current step, and calls resume().
  void step_done();
  /// Ends the current step, and fails all calls.
  void fail_calls(const error& why);
  /// Creates the queue's directories after the znode `missing` was not found. A second attempt reports a damaged queue.
  void repair(const std::string& missing);
  /// Returns the calls of `batch_` to the front of `waiting_`.
  void unbatch();
  /// Backs off with jitter after a lost race, and then ends the step.
  void back_off(int conflicts);

  void on_end() override;

  queue_calls waiting_;
  queue_calls batch_;  ///< The calls that the current transaction serves.
  bool busy_ = false;
  bool repaired_ = false;

 private:
  void begin() final;
  void on_session_over() final;
  void on_told(const std::any& /*what*/) final { resume(); }

  const std::shared_ptr<call_inbox> inbox_;
  bool in_session_ = false;
};

[[nodiscard]] std::unique_ptr<settled_machine> make_producer(std::shared_ptr<const queue_setup> setup,
                                                             std::shared_ptr<call_inbox> inbox);
[[nodiscard]] std::unique_ptr<settled_machine> make_worker(std::shared_ptr<const queue_setup> setup,
                                                           std::shared_ptr<call_inbox> inbox);

/// Runs a queue's producer machine from the first put, and its worker machine from the first take. The work_queue objects,
/// their pending calls and their claims share ownership of this object, so the worker's znode outlasts all of its claims.
class queue_service {
 public:
  explicit queue_service(std::shared_ptr<const queue_setup> setup) : setup_(std::move(setup)) {}
  queue_service(const queue_service&) = delete;
  queue_service& operator=(const queue_service&) = delete;
  ~queue_service() { stop_.request_stop(); }

  [[nodiscard]] const std::shared_ptr<const queue_setup>& setup() const noexcept { return setup_; }
  [[nodiscard]] shared_finish& finishes() const noexcept { return *finishes_; }
  void submit(const std::shared_ptr<queue_call>& call);
  /// Makes the machine that serves `call` look at its calls again.
  void wake(const queue_call& call);

 private:
  const std::shared_ptr<const queue_setup> setup_;
  const std::shared_ptr<call_inbox> puts_ = std::make_shared<call_inbox>();
  const std::shared_ptr<call_inbox> takes_ = std::make_shared<call_inbox>();
  const std::shared_ptr<shared_finish> finishes_ = std::make_shared<shared_finish>(setup_);
  std::stop_source stop_;
};

}  // namespace zkr::recipes::tasks

#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

#include "client/dispatch/strand.hpp"
#include "core/weak_list.hpp"
#include "zkrecipes/client_options.hpp"
#include "zkrecipes/recipes/kit/completion.hpp"

namespace zkr::detail {

/// Runs a client's handlers with the guarantees that zkrecipes/client.hpp states. The dispatcher owns the client's strands and a
/// reference to the runtime's threads. It tracks every pending operation, and completes them all when the client closes. When the
/// client is destroyed, the dispatcher detaches the strands from their executors. All members are thread-safe.
class dispatcher {
 public:
  /// Takes the ownership of the threads out of `options`, and gives the options an observer if they have none.
  explicit dispatcher(client_options& options);

  /// Returns the strand through which this client runs handlers on `where`. Null means the client's default executor.
  [[nodiscard]] std::shared_ptr<strand> strand_of(executor* where);
  /// Creates a strand that runs inside strand_of(where), and returns it as an executor. Until remove_nested_strand() is
  /// called, passing that executor to strand_of() returns the new strand.
  [[nodiscard]] executor& add_nested_strand(executor* where);
  void remove_nested_strand(executor& nested);
  /// The strand of recipes and subscriptions (deferred_work.hpp). Their calls do not count against `max_in_flight`.
  [[nodiscard]] const std::shared_ptr<strand>& inner_strand() const noexcept { return inner_strand_; }
  [[nodiscard]] executor* inner_executor() const noexcept { return inner_executor_.get(); }
  /// The strand on which the steps of the application's multi-step operations run. If `max_in_flight` is reached, a
  /// request from this strand waits, as a blocking call does, instead of failing with `overloaded`.
  [[nodiscard]] const std::shared_ptr<strand>& step_strand() const noexcept { return step_strand_; }
  [[nodiscard]] executor* step_executor() const noexcept { return step_executor_.get(); }

  /// Registers a pending operation, so that closing the client completes it. Returns false if the client is already
  /// destroyed.
  bool open(const std::shared_ptr<completion>& one, executor* where);
  /// Completes the pending operations of a closed client, after its recipes have reported their own errors.
  /// @param owner The object that owns the dispatcher. If it has been destroyed meanwhile, nothing is completed.
  void complete_open_soon(std::weak_ptr<void> owner);
  /// Destroys the handlers of all pending operations, for the end of a simulation. Returns false if none was pending.
  bool drop_open() noexcept;
  /// Runs a task on the loss thread, which fires at_risk() and lost(). Closing the client and retire() wait for the task.
  void post_to_loss_thread(unique_function<void()> task);
  /// Returns the counts of the client's unfinished work. retire() waits for the closing transports that are counted there.
  [[nodiscard]] work_count& work() noexcept { return *work_; }
  /// Ends the use of the threads and executors, for client::~client(). Call it after the client has been closed.
  void retire() noexcept;
  [[nodiscard]] bool is_retired() const noexcept { return retired_; }

  /// Whether this thread is doing the internal work of any client. Such a thread must not wait for a client.
  [[nodiscard]] bool in_internal_work() const noexcept;
  /// How long a shutdown waits for servers or handlers that do not respond.
  [[nodiscard]] duration shutdown_wait() const noexcept;

  /// Whether the application has set an observer. Without one, the client skips the reports that are costly to prepare.
  [[nodiscard]] bool is_observed() const noexcept { return is_observed_; }

 private:
  [[nodiscard]] zkr::runtime& runtime() const noexcept { return *options_.runtime; }
  [[nodiscard]] std::shared_ptr<strand> make_strand(std::shared_ptr<executor> where, std::shared_ptr<void> needs,
                                                    bool is_counted) const;
  [[nodiscard]] bool is_own(const executor* where) const noexcept;
  void post_counted(scheduler& thread, work_count::kind as, unique_function<void()> task);
  [[nodiscard]] weak_list<completion> take_open();
  bool complete_open(bool including_close);
  [[nodiscard]] bool await_tasks(time_point deadline);
  [[nodiscard]] bool await_handlers(time_point deadline);

  const client_options& options_;
  const bool is_observed_;
  const std::shared_ptr<work_count> work_ = std::make_shared<work_count>();

  std::mutex mutex_;
  // Guarded by mutex_:
  std::shared_ptr<zkr::runtime> threads_;  ///< Keeps the threads running until retire().
  std::map<executor*, std::shared_ptr<strand>> strands_;
  weak_list<completion> open_;
  std::atomic<bool> retired_ = false;  ///< Readers need no lock.

  // Constant after the construction:
  std::shared_ptr<executor> inner_executor_;
  std::shared_ptr<strand> inner_strand_;
  std::shared_ptr<executor> step_executor_;
  std::shared_ptr<strand> step_strand_;
  std::shared_ptr<strand> own_strand_;  ///< For handlers that were given no executor.
};

}  // namespace zkr::detail

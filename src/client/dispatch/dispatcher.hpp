#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "client/dispatch/strand.hpp"
#include "zkrecipes/client_options.hpp"

namespace zkr::detail {

class pending_waits;
class relay;

/// Decides where a client's handlers run. It owns the client's strands and its share of the threads, and separates the strands
/// from their executors when the client is destroyed. docs/client/process.md states the rule. All members are thread-safe.
class dispatcher {
 public:
  /// Takes the ownership of the threads out of `options`, and gives the options an observer if they have none.
  explicit dispatcher(client_options& options);

  /// Returns the strand of an executor on this client. Null stands for the client's own executor.
  [[nodiscard]] std::shared_ptr<strand> strand_of(executor* where);
  /// The relay to strand_of(where).
  [[nodiscard]] executor& relay_to(executor* where);
  /// Returns null unless relay_to() has returned `where`.
  [[nodiscard]] std::shared_ptr<relay> as_relay(const executor* where) const;
  /// The strand of recipes and subscriptions (deferred_work.hpp). Their calls do not count against `max_in_flight`.
  [[nodiscard]] const std::shared_ptr<strand>& inner_strand() const noexcept { return inner_strand_; }
  [[nodiscard]] executor* inner_executor() const noexcept { return inner_executor_.get(); }
  /// The strand of the steps of the application's compound operations. They wait for room, as blocking calls do.
  [[nodiscard]] const std::shared_ptr<strand>& step_strand() const noexcept { return step_strand_; }
  [[nodiscard]] executor* step_executor() const noexcept { return step_executor_.get(); }

  /// Enforces the rule of client::~client(). Call it after the client has been closed.
  void retire() noexcept;
  /// How long a shutdown waits for servers or handlers that do not respond.
  [[nodiscard]] duration shutdown_wait() const noexcept;

  /// Whether the application has given an observer. Otherwise the client skips the reports that cost time.
  [[nodiscard]] bool is_observed() const noexcept { return is_observed_; }
  /// Reports a problem to the observer, or on standard error if the application has given none.
  void report_loudly(const error& problem) const;

  /// Only the simulation tracks waits. It calls this before it returns the client.
  void track_waits(std::shared_ptr<pending_waits> in) noexcept { waits_ = std::move(in); }
  [[nodiscard]] pending_waits* tracked_waits() const noexcept { return waits_.get(); }

 private:
  [[nodiscard]] zkr::runtime& runtime() const noexcept { return *options_.runtime; }
  [[nodiscard]] std::shared_ptr<strand> make_strand(std::shared_ptr<executor> where, bool needs_threads) const;
  [[nodiscard]] bool is_own(const executor* where) const noexcept;
  [[nodiscard]] bool await_quiet(time_point deadline, bool on_loss_thread);

  const client_options& options_;
  const bool is_observed_;
  std::shared_ptr<pending_waits> waits_;

  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::shared_ptr<zkr::runtime> threads_;  ///< Keeps the threads running until retire().
  std::map<executor*, std::shared_ptr<strand>> strands_;
  std::map<const strand*, std::shared_ptr<relay>> relays_;
  bool retired_ = false;

  // Constant after the construction:
  std::shared_ptr<executor> inner_executor_;
  std::shared_ptr<strand> inner_strand_;
  std::shared_ptr<executor> step_executor_;
  std::shared_ptr<strand> step_strand_;
  std::shared_ptr<strand> own_strand_;  ///< For handlers that were given no executor.
};

}  // namespace zkr::detail

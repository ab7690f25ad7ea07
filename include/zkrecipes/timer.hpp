#pragma once

/// @file
/// A timer on the client's clock, which also works in a simulation.

#include <memory>

#include "zkrecipes/operations.hpp"

namespace zkr {

namespace detail {
class timer_state;
/// Like timer::async_wait_for(), but `done` runs on a thread of the library or inside this call, and must not block.
void start_wait(const operations& client, duration span, handler<void> done, call_options wait);
}  // namespace detail

/// Waits on the clock of a client: `CLOCK_BOOTTIME` in production, and virtual time in a testing::simulation.
///
/// Code that uses this timer for its delays and periodic work runs unchanged in a simulation, in which the timer pauses
/// and crashes together with its process. The timer does not depend on the connection or the session. Any number of
/// waits may be pending, and they continue if you destroy the timer.
///
/// @par Thread safety
/// All member functions are thread-safe.
/// @par Errors
/// - `cancelled`: a stop was requested through call_options::stop.
/// - `timed_out`: call_options::timeout expired first. By default there is no timeout.
/// - `closed`: the client was closed.
/// - `would_deadlock`: a blocking function was called from a callback or in a simulation.
class timer {
 public:
  /// Creates a timer on the clock of `client`. The timer does not keep the client open.
  explicit timer(operations client);

  /// Returns the current time of the client's clock.
  [[nodiscard]] time_point now() const noexcept;

  /// Waits until `span` has passed. A span of zero or less has already passed, and `std::nullopt` never passes.
  result<void> wait_for(time_limit span, call_options wait = {}) const;
  /// Asynchronous form of wait_for(). `done` runs on the client's executor.
  void async_wait_for(time_limit span, handler<void> done, call_options wait = {}) const;

  /// Waits until now() has reached `at`. Use it for periodic work that must not drift.
  result<void> wait_until(time_point at, call_options wait = {}) const;
  /// Asynchronous form of wait_until(). `done` runs on the client's executor.
  void async_wait_until(time_point at, handler<void> done, call_options wait = {}) const;

 private:
  operations client_;
  std::shared_ptr<detail::timer_state> state_;
};

}  // namespace zkr

#pragma once

/// @file
/// The threads and the clock that clients share.

#include <chrono>
#include <cstdint>
#include <memory>

#include "zkrecipes/executor.hpp"
#include "zkrecipes/scheduler.hpp"

namespace zkr {

/// The threads and the clock of one or more clients.
///
/// A runtime has a scheduler thread for timers and internal work, a loss thread that signals lost grants, a dispatch
/// thread for callbacks (unless a client has its own executor), and a reaper thread that closes sessions. More clients
/// on the same runtime add no threads, except that libzookeeper starts two for each client. While a callback or a close
/// blocks its thread, the runtime starts another thread for the other clients.
///
/// A callback that blocks delays the later callbacks of its own client, but not those of other clients: after a few
/// milliseconds an additional dispatch thread takes over the waiting work, and exits when it is no longer needed.
///
/// A testing::simulation has its own runtime with a single thread, virtual time and seeded random numbers.
///
/// @par Thread safety
/// All member functions are thread-safe.
class runtime {
 public:
  /// Creates a runtime with its own threads. They exit when the last client that uses the runtime is gone.
  [[nodiscard]] static std::shared_ptr<runtime> create();
  /// Returns the runtime that clients use by default. It exists as long as any of them does.
  [[nodiscard]] static std::shared_ptr<runtime> shared_default();

  virtual ~runtime() = default;

  /// Returns the scheduler for timers and internal work.
  [[nodiscard]] virtual scheduler& clock() noexcept = 0;
  /// Returns the scheduler that fires grant::lost(), and that other work cannot delay.
  [[nodiscard]] virtual scheduler& loss_clock() noexcept = 0;
  /// Returns the default executor for callbacks.
  [[nodiscard]] virtual executor& dispatch() noexcept = 0;
  /// Returns the executor that closes sessions.
  [[nodiscard]] virtual executor& reaper() noexcept = 0;
  /// Returns a random number for identifiers and jitter. It is not suitable for cryptography.
  [[nodiscard]] virtual std::uint64_t random() noexcept = 0;
  /// Returns false in a simulation, in which every blocking call fails with errc::would_deadlock.
  [[nodiscard]] virtual bool may_block() const noexcept = 0;
  /// Returns the time of day, which is virtual in a simulation. Timeouts and leases do not depend on it.
  [[nodiscard]] virtual std::chrono::system_clock::time_point wall_time() const noexcept {
    return std::chrono::system_clock::now();
  }

 protected:
  runtime() = default;
  runtime(const runtime&) = default;
  runtime& operator=(const runtime&) = default;
};

}  // namespace zkr

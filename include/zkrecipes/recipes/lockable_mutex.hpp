#pragma once

/// @file
/// A distributed lock for `std::unique_lock`, `std::scoped_lock` and `std::lock_guard`.
///
/// See docs/recipes/mutex.md.

#include <chrono>
#include <memory>

#include "zkrecipes/recipes/mutex.hpp"

namespace zkr {

/// A zkr::mutex with the interface of `std::timed_mutex`.
///
/// A distributed lock can be lost while it is held, which the standard's guards cannot express:
/// `std::unique_lock::owns_lock()` stays true. This class therefore requires a handler for that event, and offers
/// held() and current() to the thread that has locked it. Threads that share one object exclude each other until
/// unlock(), even after a loss. The lock is not reentrant.
///
/// The standard interface has no error values, so the locking functions throw the zkr::exception for the errors of
/// mutex::acquire(). They throw usage_exception if the handler is empty.
///
/// @par Thread safety
/// The locking functions are thread-safe. Call unlock(), held() and current() only while you have the object locked.
class lockable_mutex {
 public:
  /// Creates a handle for the lock. It does not acquire the lock.
  ///
  /// @param client The client.
  /// @param options The same options as for a zkr::mutex, with which the lock can be shared.
  /// @param on_lost Called once for each acquisition that is lost before unlock(). It must stop the protected work. It
  ///   runs on the runtime's loss thread, or inside a locking function or unlock(), and has returned when unlock()
  ///   returns. It must return quickly, and must not throw or call this object.
  lockable_mutex(operations client, mutex_options options, unique_function<void()> on_lost);
  lockable_mutex(const lockable_mutex&) = delete;
  lockable_mutex& operator=(const lockable_mutex&) = delete;
  /// Releases the lock if it is still locked.
  ~lockable_mutex();

  /// Acquires the lock, and waits for it without a time limit.
  void lock();
  /// Acquires the lock if it is available now. It waits for the server for up to 15 s, but not for other contenders.
  /// @return False if another thread or process holds the lock or waits for it.
  [[nodiscard]] bool try_lock();
  /// Acquires the lock, or returns false after `timeout`. Without a positive timeout, it works like try_lock().
  template <typename Rep, typename Period>
  [[nodiscard]] bool try_lock_for(const std::chrono::duration<Rep, Period>& timeout) {
    return lock_within(timeout);
  }
  /// Acquires the lock, or returns false at `deadline`. If the deadline has passed, it works like try_lock().
  template <typename Clock, typename Duration>
  [[nodiscard]] bool try_lock_until(const std::chrono::time_point<Clock, Duration>& deadline) {
    using seconds = std::chrono::duration<double>;  // It cannot overflow.
    return lock_within(seconds(deadline.time_since_epoch()) - seconds(Clock::now().time_since_epoch()));
  }
  /// Releases the lock without waiting for the server.
  void unlock() noexcept;

  /// Returns true only while no other process can have acquired the lock. See grant::held().
  [[nodiscard]] bool held() const noexcept;
  /// Returns the current acquisition, for transaction::only_while() and grant::fencing_token(). It is empty after
  /// unlock().
  [[nodiscard]] const held_lock& current() const noexcept;

 private:
  bool lock_within(std::chrono::duration<double> timeout);

  class state;
  std::unique_ptr<state> state_;
};

}  // namespace zkr

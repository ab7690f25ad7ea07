#pragma once

/// @file
/// Acquiring several locks together without deadlock.
///
/// See docs/recipes/multi_lock.md.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"

namespace zkr {

/// The locks that a multi_lock has acquired. Destroying it releases them in the reverse order of acquisition.
///
/// @par Thread safety
/// The const member functions are thread-safe. Do not move or destroy the object while another thread uses it.
class [[nodiscard]] held_locks {
 public:
  /// Makes the compiler reject a temporary zkr::result of this type in a condition.
  using is_scoped_resource = void;

  /// Creates an empty object, which holds no locks.
  held_locks() noexcept;
  /// Combines grants, with one path for each. The library calls this constructor; applications do not need it.
  held_locks(operations client, std::vector<std::string> paths, std::vector<grant> grants);
  /// Takes over the locks of another object and leaves it empty.
  held_locks(held_locks&&) noexcept;
  /// Releases these locks, and takes over those of the other object.
  held_locks& operator=(held_locks&&) noexcept;
  /// Releases the locks without waiting.
  ~held_locks();

  /// Returns true only while all of the locks are held.
  [[nodiscard]] bool held() const noexcept;
  /// Returns how much of the lease remains if the server stops responding now, or zero if held() is false.
  [[nodiscard]] duration remaining() const noexcept;
  /// Returns a stop token that fires as soon as any of the locks is at risk. A later renewal does not reset it.
  [[nodiscard]] std::stop_token at_risk() const noexcept;
  /// Returns a stop token that fires as soon as any of the locks is lost. The other locks stay held until you release
  /// them. Its callbacks run on the runtime's loss thread, so keep them short.
  [[nodiscard]] std::stop_token lost() const noexcept;
  /// Returns the fencing token of the lock that was added with `path`, or 0 if there is no such lock. There is no token
  /// for the set as a whole.
  [[nodiscard]] std::int64_t fencing_token(std::string_view path) const noexcept;
  /// Returns one grant for each lock, sorted by path, for use with transaction::only_while().
  [[nodiscard]] const std::vector<grant>& grants() const& noexcept;
  /// The grants of a temporary would be destroyed before a loop over them runs.
  void grants() const&& = delete;  // Keep the locks in a variable.

  /// Releases all locks without waiting. held() becomes false immediately, and the znodes are deleted in the
  /// background.
  ///
  /// @par Errors
  /// `ownership_lost`: at least one lock had already been lost.
  result<void> release() noexcept;
  /// Releases all locks and waits for the server to confirm each release.
  ///
  /// @par Errors
  /// - `ownership_lost`: at least one lock had already been lost.
  /// - `timed_out`, `cancelled`, with outcome::unknown: the deletions continue in the background.
  /// - `would_deadlock`: the function was called from a callback. Nothing is released.
  /// @par Blocking
  /// The call blocks until the znodes are deleted or the session ends.
  result<void> release(call_options wait);
  /// Asynchronous form of release(). `done` runs on the client's executor, or inside this call if the object is empty.
  void async_release(handler<void> done, call_options wait = {});

 private:
  struct watched;
  std::unique_ptr<watched> state_;
};

/// Acquires several locks as a unit: either all of them or none.
///
/// The locks are acquired one by one in the order of their paths, so processes cannot deadlock no matter in which order
/// they add them. Acquired locks stay held while the next one is awaited, and all are released if one fails or the wait
/// ends. All locks use the same client, so they are lost together if its session expires. See docs/recipes/multi_lock.md.
///
/// @par Thread safety
/// The acquire functions are thread-safe. add() and add_shared() are not.
class multi_lock {
 public:
  /// Creates an empty set of locks.
  explicit multi_lock(operations client);

  /// Adds a mutex. Each path may be added only once.
  multi_lock& add(mutex_options lock) ZKRECIPES_LIFETIME_BOUND;
  /// Adds the exclusive (write) lock of a shared_mutex.
  multi_lock& add(shared_mutex_options lock) ZKRECIPES_LIFETIME_BOUND;
  /// Adds a shared (read) lock of a shared_mutex.
  multi_lock& add_shared(shared_mutex_options lock) ZKRECIPES_LIFETIME_BOUND;
  /// Adds `count` permits of a semaphore.
  multi_lock& add(semaphore_options lock, std::int32_t count = 1) ZKRECIPES_LIFETIME_BOUND;

  /// Acquires all locks.
  ///
  /// @param wait Timeout for all locks together (default: no limit) and stop token.
  /// @return The held locks. Destroying them releases the locks.
  /// @par Errors
  /// - `timed_out`, `cancelled`: all locks that were acquired or requested are released in the background.
  /// - `invalid_argument`: no lock was added, or a path was added twice.
  /// - The errors of the individual locks' `acquire`.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  /// @par Cancellation
  /// You can cancel at any time.
  [[nodiscard]] result<held_locks> acquire(call_options wait = {}) const;
  /// Asynchronous form of acquire(). `done` runs on the client's executor.
  void async_acquire(handler<held_locks> done, call_options wait = {}) const;

  /// Acquires all locks if all are available now. It waits for the server, but not for other contenders. Errors and
  /// blocking are the same as for acquire().
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @return The held locks, or `std::nullopt` if another contender holds or waits for one of them.
  [[nodiscard]] result<maybe<held_locks>> try_acquire(call_options wait = {}) const;
  /// Asynchronous form of try_acquire(). `done` runs on the client's executor.
  void async_try_acquire(handler<maybe<held_locks>> done, call_options wait = {}) const;

 private:
  struct part;
  class acquisition;
  multi_lock& add(part one);

  operations client_;
  std::shared_ptr<void> reading_;                        // Holds the result of recipes::keep_reading().
  std::vector<std::shared_ptr<const part>> parts_ = {};  // Sorted by path.
};

}  // namespace zkr

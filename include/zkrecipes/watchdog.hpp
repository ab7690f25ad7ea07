#pragma once

/// @file
/// A watchdog that binds a leadership to the health of the application.
///
/// See docs/recipes/leader_election.md.

#include <memory>

#include "zkrecipes/grant.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr {

class watchdog;

namespace detail {
struct watchdog_state;
struct watchdog_access;
/// Calls `done` when watchdog::healthy() equals `healthy`. `done` runs on a thread of the library or inside this call.
void await_health(const operations& client, const watchdog& health, bool healthy, handler<void> done,
                  call_options wait);
/// Derives a grant that ends when the watchdog expires or fails. The underlying grant is then released.
[[nodiscard]] grant make_watched(grant of, const watchdog& health);
/// Derives a grant that ends after `limit`. The underlying grant is then released.
[[nodiscard]] grant make_timed(grant of, duration limit);
}  // namespace detail

/// Selects when the application has to feed a watchdog.
enum class watchdog_scope {
  /// The application feeds the watchdog only while it leads, and the timeout starts with each term. Use this scope if
  /// the thread that does the work waits in `campaign()` or `run()` between terms.
  while_leading,
  /// The application feeds the watchdog all the time. A candidate that is not fed leaves the election until it is fed
  /// again.
  always
};

/// Ends a leadership when the application stops making progress.
///
/// The library's own threads renew the lease, so a leader whose work hangs would otherwise lead for ever. Put a
/// watchdog into the `health` option of an election, and call feed() from the loop that does the work. If the timeout
/// passes without a call, grant::held() becomes false, grant::lost() fires, and the client resigns without the help of
/// the application. grant::valid_until() is never later than the end of the timeout.
///
/// Copies refer to the same watchdog, and several elections may share one.
///
/// @par Thread safety
/// All member functions are thread-safe. They do not block.
class watchdog {
 public:
  /// Creates an empty object, which is always healthy.
  watchdog() noexcept = default;
  /// Creates a watchdog on the clock of `client`, and feeds it once. An election rejects a watchdog whose timeout is not
  /// greater than 0.
  watchdog(operations client, duration timeout, watchdog_scope scope);

  /// Reports that the application is healthy, and restarts the timeout. A leadership that has ended stays ended.
  void feed() const noexcept;
  /// Reports that the application is unhealthy until the next feed(). A leader loses grant::held() at once, and a
  /// candidate leaves the election.
  ///
  /// The leader's work may still rely on an earlier grant::valid_until(). The client therefore keeps the znode until you
  /// release the leadership, or until that time has passed.
  void fail() const noexcept;
  /// Returns true if a candidate with this watchdog may take part in an election.
  [[nodiscard]] bool healthy() const noexcept;
  /// Returns the timeout, or `std::nullopt` for an empty object.
  [[nodiscard]] time_limit timeout() const noexcept;

 private:
  friend struct detail::watchdog_access;
  std::shared_ptr<detail::watchdog_state> state_;
};

}  // namespace zkr

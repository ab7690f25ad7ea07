#pragma once

#include <mutex>

#include "client/deadline.hpp"

namespace zkr::recipes {

/// The backoff of one object whose writes race with those of other clients. It is thread-safe.
///
/// Each attempt first pauses for a random time up to a limit, the *window*. The window grows with every lost race, and
/// shrinks with every won race. Two rules keep that fair. The window is kept from one call to the next, because a winner
/// that started its next call without a pause would starve the losers. And a call pauses less as it gets older, so that it
/// wins before its timeout.
class contention {
 public:
  explicit contention(operations client) : client_(std::move(client)) {}

  /// Returns how long `call` has to wait before its next attempt. That is zero unless the object has just lost a race.
  [[nodiscard]] duration next_pause(const zkr::detail::deadline& call);
  /// @param began The time at which the attempt sent its read.
  void note_lost(time_point began);
  void note_won();

 private:
  const operations client_;
  std::mutex mutex_;
  duration window_{};      // guarded by mutex_
  time_point updated_at_;  // guarded by mutex_
};

}  // namespace zkr::recipes

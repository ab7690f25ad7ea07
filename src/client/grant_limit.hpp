#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <stop_token>

#include "client/lease/grant_state.hpp"
#include "zkrecipes/grant.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::detail {

/// A movable deadline that limits a grant in addition to its lease. All members are thread-safe.
class grant_limit {
 public:
  /// A value of until() that has always passed.
  static constexpr time_point passed{};

  grant_limit(operations client, time_point until, grant_cause cause)
      : client_(std::move(client)), end_{until, cause}, furthest_(until) {}

  [[nodiscard]] const std::atomic<time_point>& until() const noexcept { return end_.at; }
  [[nodiscard]] const early_end& end() const noexcept { return end_; }
  /// The latest value that until() has ever had.
  [[nodiscard]] time_point furthest() const noexcept { return furthest_.load(); }
  [[nodiscard]] time_point now() const noexcept;
  [[nodiscard]] bool has_passed() const noexcept;
  /// Returns a token that fires when the deadline moves to an earlier time, or moves after it has passed. It does not fire
  /// for a timely extension, which a timer for the old deadline finds. Take the token before you read the deadline.
  [[nodiscard]] std::stop_token changed();
  void move_to(time_point until) noexcept;

 private:
  const operations client_;
  early_end end_;
  std::atomic<time_point> furthest_;
  std::mutex mutex_;
  std::stop_source changed_{std::nostopstate};  // guarded by mutex_
};

/// Returns a grant that wraps `of`, and also ends when `limit` passes. Releasing the wrapper releases `of`. If `limit`
/// passes first, `of` is not released at once, because the holder may still rely on a time that valid_until() has returned.
/// `of` is released when that time has passed.
[[nodiscard]] grant make_limited(grant of, std::shared_ptr<grant_limit> limit);

}  // namespace zkr::detail

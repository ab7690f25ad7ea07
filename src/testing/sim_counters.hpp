#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>

#include "zkrecipes/clock.hpp"

namespace zkr::testing {

/// Numbers sequential znodes as Apache ZooKeeper does when a counter reaches its maximum.
///
/// Apache takes the number from the parent's counter plus the creates that are not committed yet, and that sum can overflow
/// into negative numbers. The stored counter stays at its maximum, so each burst of overlapping creates starts from the
/// maximum again.
class sim_counters {
 public:
  explicit sim_counters(std::int32_t first) noexcept : first_(first) {}

  [[nodiscard]] std::int32_t number(std::string_view parent, std::int32_t creations, time_point now) {
    constexpr std::int64_t largest = std::numeric_limits<std::int32_t>::max();
    if (first_ + creations < largest) return static_cast<std::int32_t>(first_ + creations);
    auto& burst = bursts_[std::string(parent)];
    burst.creates = now < burst.pending_until ? burst.creates + 1 : 0;
    burst.pending_until = now + commit_time;
    return static_cast<std::int32_t>(largest + burst.creates);
  }

 private:
  /// How long a create stays uncommitted. The time is that of a slow disk, so that creates often overlap.
  static constexpr duration commit_time = std::chrono::milliseconds(300);

  struct overlapping_creates {
    time_point pending_until = time_point::min();
    std::int64_t creates = 0;
  };

  std::int64_t first_;
  std::map<std::string, overlapping_creates> bursts_;
};

}  // namespace zkr::testing

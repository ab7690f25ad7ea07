#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

namespace zkr::recipes {

/// Decides how often a blocked try-lock lists the contenders before it gives up.
///
/// The znodes ahead may belong to other try-locks that have given up, and whose deletions are in flight. If many clients poll
/// the lock, each could see such a znode and give up, although the lock is free. So every try-lock lists twice, and a few
/// list a third time. Those few stay in the queue longer than the rest, and get the lock if it is free.
class try_listings {
 public:
  /// Notes a listing in which `blockers` znodes must go before it is our turn, and returns whether to list again.
  /// @param sequence  The number of our own znode.
  [[nodiscard]] bool allows_another(std::size_t blockers, std::int32_t sequence) noexcept {
    const auto now = static_cast<std::uint16_t>(std::min<std::size_t>(blockers, most_blockers));
    const auto before = std::exchange(blockers_, now);
    if (count_ == 2) return false;
    return ++count_ == 1 || (now < before && is_one_in(now + 1U, sequence));
  }

 private:
  static constexpr std::size_t most_blockers = std::numeric_limits<std::uint16_t>::max();

  /// Returns true for one in `many` sequence numbers. Multiplying by the golden ratio hashes the number, so that the rate
  /// also holds for a client that gets only every n-th number.
  [[nodiscard]] static bool is_one_in(std::uint32_t many, std::int32_t sequence) noexcept {
    constexpr std::uint32_t golden_ratio = 0x9E3779B9;
    return static_cast<std::uint32_t>(sequence) * golden_ratio <= std::numeric_limits<std::uint32_t>::max() / many;
  }

  std::uint16_t blockers_ = 0;
  std::uint8_t count_ = 0;
};

}  // namespace zkr::recipes

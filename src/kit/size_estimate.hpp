#pragma once

#include <algorithm>
#include <cstddef>

namespace zkr::recipes {

/// Predicts a size from earlier samples, for the limits that protect a server's memory. A single outlier is soon forgotten.
class size_estimate {
 public:
  /// The estimate without any sample. It is the default of `jute.maxbuffer`.
  static constexpr std::size_t largest = std::size_t{1} << 20U;

  void add(std::size_t bytes) noexcept {
    ++samples_;
    sum_ += bytes;
    recent_ = std::max(bytes, recent_ - recent_ / 4);
  }
  /// Returns the estimate, which is never zero. It includes a margin of `largest` / (n + 1), because after n samples the
  /// chance that the next size exceeds all of them is about 1 / (n + 1).
  [[nodiscard]] std::size_t expected() const noexcept {
    const auto mean = sum_ / std::max<std::size_t>(samples_, 1);
    return std::max(mean, recent_) + std::max<std::size_t>(1, largest / (samples_ + 1));
  }

 private:
  std::size_t samples_ = 0;
  std::size_t sum_ = 0;
  std::size_t recent_ = 0;  ///< The largest sample, reduced by a quarter for each later sample.
};

}  // namespace zkr::recipes

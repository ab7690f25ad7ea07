#pragma once

#include <cstdint>

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::detail {

/// Returns a random pause below `window`, which is first doubled `doublings` times. The window must be positive.
template <typename Duration>
[[nodiscard]] Duration random_backoff(const operations& client, Duration window, int doublings = 0) noexcept {
  return Duration(recipes::random_number(client) % (static_cast<std::uint64_t>(window.count()) << doublings));
}

}  // namespace zkr::detail

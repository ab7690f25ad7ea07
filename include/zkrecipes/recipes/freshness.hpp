#pragma once

/// @file
/// Whether cached data is up to date.

#include <string_view>

#include "zkrecipes/language_check.hpp"

namespace zkr {

/// Whether a local copy of znodes is being kept up to date.
enum class freshness {
  /// The copy may be stale. The client is disconnected, has not resynchronized since it reconnected, or cannot read the
  /// znodes.
  suspended,
  /// The client is connected and has resynchronized the copy. A change appears as soon as its watch event has arrived
  /// and the znode has been read.
  fresh,
};

/// Returns "suspended" or "fresh".
[[nodiscard]] std::string_view to_string(freshness how) noexcept;

}  // namespace zkr

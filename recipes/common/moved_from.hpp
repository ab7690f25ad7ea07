#pragma once

namespace zkr::recipes {

/// The path in the errors of a recipe object that was moved from.
inline constexpr const char* moved_from_path = "/moved-from";

/// Returns `own`, or a shared fallback state if the recipe object was moved from. `make` creates the fallback. It must use
/// an empty client, so that all calls fail.
template <typename Pointer, typename Make>
[[nodiscard]] const Pointer& unless_moved_from(const Pointer& own, Make make) {
  if (own) return own;
  static const auto* const empty = new Pointer(make());  // Global destructors may still use it.
  return *empty;
}

}  // namespace zkr::recipes

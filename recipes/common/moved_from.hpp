#pragma once

namespace zkr::recipes {

/// The path in the errors of a recipe object that was moved from.
inline constexpr const char* moved_from_path = "/moved-from";

/// Returns the state of a recipe object. All moved-from objects share the state that `make` returns. It must use an
/// empty client, so that their calls fail.
template <typename Pointer, typename Make>
[[nodiscard]] const Pointer& unless_moved_from(const Pointer& own, Make make) {
  if (own) return own;
  static const auto* const empty = new Pointer(make());  // The destructors of global objects may use it.
  return *empty;
}

}  // namespace zkr::recipes

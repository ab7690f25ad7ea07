#pragma once

#include <charconv>
#include <limits>
#include <optional>
#include <string_view>

namespace zkr::recipes {

/// Returns the number if all of `text` is a decimal integer from `least` to `most`.
template <typename Integer>
[[nodiscard]] std::optional<Integer> integer_in(std::string_view text,
                                                Integer least = std::numeric_limits<Integer>::min(),
                                                Integer most = std::numeric_limits<Integer>::max()) {
  Integer value = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (problem != std::errc() || end != text.data() + text.size() || value < least || value > most) return std::nullopt;
  return value;
}

}  // namespace zkr::recipes

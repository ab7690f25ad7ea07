#pragma once

#include <limits>
#include <optional>
#include <string_view>

#include "core/ascii.hpp"

namespace zkr::recipes {

/// Returns the number if all of `text` is a decimal integer from `least` to `most`.
template <typename Integer>
[[nodiscard]] std::optional<Integer> integer_in(std::string_view text,
                                                Integer least = std::numeric_limits<Integer>::min(),
                                                Integer most = std::numeric_limits<Integer>::max()) {
  const auto value = zkr::detail::parse_number<Integer>(text);
  return value && *value >= least && *value <= most ? value : std::nullopt;
}

}  // namespace zkr::recipes

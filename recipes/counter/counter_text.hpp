#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/recipes/counter.hpp"

namespace zkr::recipes {

/// The number as a node holds it; unset where it does not fit.
[[nodiscard]] std::optional<std::string> to_node_data(std::int64_t number, counter_format format);
/// The number that a node holds; unset where that is none of this format.
[[nodiscard]] std::optional<std::int64_t> from_node_data(std::string_view data, counter_format format);
/// a + b; unset where it is no 64-bit number.
[[nodiscard]] std::optional<std::int64_t> sum(std::int64_t a, std::int64_t b) noexcept;

}  // namespace zkr::recipes

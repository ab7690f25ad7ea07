#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/recipes/counter.hpp"

namespace zkr::recipes {

/// Encodes a number. Returns std::nullopt if it does not fit into the format.
[[nodiscard]] std::optional<std::string> to_node_data(std::int64_t number, counter_format format);
/// Decodes a number. Returns std::nullopt if the data is not in this format.
[[nodiscard]] std::optional<std::int64_t> from_node_data(std::string_view data, counter_format format);
/// Returns a + b, or std::nullopt on overflow.
[[nodiscard]] std::optional<std::int64_t> sum(std::int64_t a, std::int64_t b) noexcept;

}  // namespace zkr::recipes

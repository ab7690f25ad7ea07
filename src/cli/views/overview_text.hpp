#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "cli/status/recipe_survey.hpp"

// The three formats of `zkr overview`.
namespace zkr::cli {

/// The maximum total number of per-recipe series in overview_metrics().
inline constexpr std::size_t most_recipe_series = 10'000;

[[nodiscard]] std::string_view to_string(recipe_level level);

/// A line for each recipe.
[[nodiscard]] std::string overview_table(const recipe_survey& survey, std::int64_t now_ms);
/// An object for each recipe.
[[nodiscard]] nlohmann::ordered_json overview_json(const recipe_survey& survey, std::int64_t now_ms);

struct overview_exposition {
  std::string text;         ///< In the Prometheus text format.
  std::size_t omitted = 0;  ///< The recipes for whose series there was no room.
};
[[nodiscard]] overview_exposition overview_metrics(const recipe_survey& survey, std::int64_t now_ms);

}  // namespace zkr::cli

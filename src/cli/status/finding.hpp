#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace zkr::cli {

/// From the best to the worst.
enum class recipe_level {
  ok,
  unknown,  ///< A part of the recipe could not be read.
  warning,
  problem,
};

/// Something that an operator should know about a recipe.
struct recipe_finding {
  recipe_level level = recipe_level::warning;
  std::string_view code;  ///< A stable name, which alert rules match. docs/reference/formats.md lists the codes.
  std::string about;      ///< The znode that it concerns.
  std::string what;
  std::string advice = {};  ///< What to do. Following it must never let two processes hold one lock.
};

using recipe_findings = std::vector<recipe_finding>;

}  // namespace zkr::cli

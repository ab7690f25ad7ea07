#pragma once

#include <string_view>

namespace zkr::recipes {

/// The recipe's name for errors.
inline constexpr std::string_view change_recipe = "change_notifications";

}  // namespace zkr::recipes

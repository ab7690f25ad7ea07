#pragma once

#include <string_view>

namespace zkr::recipes {

inline constexpr std::string_view change_recipe = "change_notifications";

}  // namespace zkr::recipes

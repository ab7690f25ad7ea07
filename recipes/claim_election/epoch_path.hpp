#pragma once

#include <string>
#include <string_view>

namespace zkr::recipes {

inline constexpr std::string_view claim_epoch_suffix = "_epoch";

[[nodiscard]] inline std::string default_epoch_path(const std::string& election) {
  return election + std::string(claim_epoch_suffix);
}

}  // namespace zkr::recipes

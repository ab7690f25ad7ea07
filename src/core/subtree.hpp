#pragma once

#include <string_view>

namespace zkr::detail {

[[nodiscard]] inline bool is_at_or_below(std::string_view path, std::string_view top) noexcept {
  return path.starts_with(top) && (path.size() == top.size() || top == "/" || path[top.size()] == '/');
}

}  // namespace zkr::detail

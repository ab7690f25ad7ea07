#pragma once

#include <fmt/format.h>

#include <iterator>
#include <string>
#include <utility>

namespace zkr::backend {

template <typename... Args>
void add_text(std::string& to, fmt::format_string<Args...> text, Args&&... args) {
  fmt::format_to(std::back_inserter(to), text, std::forward<Args>(args)...);
}

}  // namespace zkr::backend

#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "core/ascii.hpp"
#include "zkrecipes/error.hpp"

// Helpers for the parsers of line-based formats. The text comes from `read_text`, so its lines end with line feeds.
namespace zkr::cli {

inline constexpr std::string_view spaces_and_tabs = " \t";

[[nodiscard]] constexpr bool is_space_or_tab(char c) noexcept { return c == ' ' || c == '\t'; }

using detail::is_ascii_alphanumeric;

[[nodiscard]] constexpr std::string_view skip_spaces(std::string_view text) noexcept {
  return text.substr(std::min(text.find_first_not_of(spaces_and_tabs), text.size()));
}

/// Removes the first line from `text`, and returns it without its line feed.
[[nodiscard]] constexpr std::string_view take_first_line(std::string_view& text) noexcept {
  return detail::take_until(text, '\n');
}

/// Returns an error whose detail is "line LINE: WHAT".
[[nodiscard]] inline error error_in_line(std::size_t line, std::string_view what) {
  return error(errc::invalid_argument, {}, {}, "line " + std::to_string(line) + ": " + std::string(what));
}

}  // namespace zkr::cli

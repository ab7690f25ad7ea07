#pragma once

#include <array>
#include <charconv>
#include <optional>
#include <string_view>

namespace zkr::testing {

/// The major, minor and patch version of a release of Apache ZooKeeper.
using release_number = std::array<int, 3>;

/// Parses the start of a text such as "3.9.4-7246445".
[[nodiscard]] inline std::optional<release_number> parse_release(std::string_view text) {
  release_number numbers{};
  const char* at = text.data();
  const char* const end = at + text.size();
  for (int& one : numbers) {
    if (at != text.data() && (at == end || *at++ != '.')) return std::nullopt;
    const auto read = std::from_chars(at, end, one);
    if (read.ec != std::errc()) return std::nullopt;
    at = read.ptr;
  }
  return numbers;
}

}  // namespace zkr::testing

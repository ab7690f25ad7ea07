#pragma once

#include <string>
#include <string_view>

#include "zkrecipes/runtime.hpp"

namespace zkr::detail {

/// A random UUID (RFC 9562, version 4).
[[nodiscard]] inline std::string make_uuid(runtime& from) {
  std::uint64_t high = (from.random() & ~std::uint64_t{0xF000}) | 0x4000;
  std::uint64_t low = (from.random() & ~(std::uint64_t{3} << 62U)) | std::uint64_t{1} << 63U;
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text(36, '-');
  const auto write = [&](std::uint64_t& half, std::size_t at, std::size_t count) {
    for (char *to = text.data() + at, *const end = to + count; to != end; ++to, half <<= 4U) *to = digits[half >> 60U];
  };
  write(high, 0, 8);
  write(high, 9, 4);
  write(high, 14, 4);
  write(low, 19, 4);
  write(low, 24, 12);
  return text;
}

}  // namespace zkr::detail

#pragma once

#include <cstdint>
#include <string_view>

namespace zkr::recipes {

/// The 64-bit FNV-1a hash, for detecting accidental corruption. It detects every change of a single byte. Znodes store
/// the result, so the algorithm must never change.
[[nodiscard]] inline std::uint64_t checksum_of(std::string_view bytes) noexcept {
  std::uint64_t sum = 0xCBF29CE484222325;
  for (const char one : bytes) sum = (sum ^ static_cast<unsigned char>(one)) * 0x100000001B3;
  return sum;
}

}  // namespace zkr::recipes

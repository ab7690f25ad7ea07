#pragma once

#include <cstdint>
#include <string_view>

namespace zkr::recipes {

/// FNV-1a, 64 bits: it is to find accidents. No change of a single byte escapes it. Znodes store the result, so it must
/// never change.
[[nodiscard]] inline std::uint64_t checksum_of(std::string_view bytes) noexcept {
  std::uint64_t sum = 0xCBF29CE484222325;
  for (const char one : bytes) sum = (sum ^ static_cast<unsigned char>(one)) * 0x100000001B3;
  return sum;
}

}  // namespace zkr::recipes

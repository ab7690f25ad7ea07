#include "core/base64.hpp"

#include <array>
#include <cstdint>

namespace zkr::detail {
namespace {

constexpr std::string_view base64_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr std::uint8_t no_base64_digit = 64;

constexpr auto base64_values = [] {
  std::array<std::uint8_t, 256> values{};
  values.fill(no_base64_digit);
  std::uint8_t next = 0;
  for (const char digit : base64_digits) values.at(static_cast<unsigned char>(digit)) = next++;
  return values;
}();

}  // namespace

std::string to_base64(std::string_view bytes) {
  std::string text;
  text.reserve((bytes.size() + 2) / 3 * 4);
  std::uint32_t bits = 0;
  unsigned count = 0;  // The lowest `count` bits are still to be written.
  for (const char byte : bytes) {
    bits = bits << 8U | static_cast<unsigned char>(byte);
    for (count += 8; count >= 6; count -= 6) text += base64_digits[bits >> (count - 6) & 63U];
  }
  if (count > 0) text += base64_digits[bits << (6 - count) & 63U];
  return text.append((4 - text.size() % 4) % 4, '=');
}

std::optional<std::string> from_base64(std::string_view text) {
  std::string bytes;
  bytes.reserve(text.size() / 4 * 3);
  std::uint32_t bits = 0;
  unsigned count = 0;
  std::size_t padding = 0;
  for (const char digit : text) {
    if (digit == ' ' || (digit >= '\t' && digit <= '\r')) continue;
    if (digit == '=') {
      ++padding;
      continue;
    }
    const auto value = base64_values.at(static_cast<unsigned char>(digit));
    if (value == no_base64_digit || padding > 0) return std::nullopt;
    bits = bits << 6U | value;
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes += static_cast<char>(bits >> count);
    bits &= (1U << count) - 1;
  }
  // Each = stands for two unused bits, which must be zero.
  if (padding > 2 || count != 2 * padding || bits != 0) return std::nullopt;
  return bytes;
}

}  // namespace zkr::detail

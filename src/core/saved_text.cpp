#include "core/saved_text.hpp"

#include <algorithm>

namespace zkr::detail {
namespace {

bool is_surrogate(std::uint32_t unit) noexcept { return unit >= 0xd800 && unit <= 0xdfff; }

}  // namespace

result<std::string> decode_saved(std::string_view saved) {
  if (saved.find('\0') != std::string_view::npos) return error(errc::invalid_argument, {}, {}, nul_byte_message);
  std::string text;
  text.reserve(saved.size());
  while (!saved.empty()) {
    if ((text.empty() || text.back() == '\n') && saved.starts_with(utf8_byte_order_mark)) {
      saved.remove_prefix(utf8_byte_order_mark.size());
      continue;
    }
    text.push_back(saved.front() == '\r' ? '\n' : saved.front());
    saved.remove_prefix(saved.starts_with("\r\n") ? 2 : 1);
  }
  return text;
}

std::size_t utf8_character_bytes(std::string_view text) noexcept {
  if (text.empty()) return 0;
  const auto byte = [text](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  if (byte(0) < 0x80) return 1;
  if (byte(0) < 0xC2 || byte(0) > 0xF4) return 0;
  const std::size_t length = byte(0) < 0xE0 ? 2 : byte(0) < 0xF0 ? 3 : 4;
  if (text.size() < length) return 0;
  std::uint32_t character = byte(0) & (0x7FU >> length);
  for (std::size_t i = 1; i < length; ++i) {
    if ((byte(i) & 0xC0U) != 0x80U) return 0;
    character = character << 6U | (byte(i) & 0x3FU);
  }
  const bool is_overlong = (length == 3 && character < 0x800) || (length == 4 && character < 0x10000);
  return is_overlong || is_surrogate(character) || character > 0x10ffff ? 0 : length;
}

std::size_t find_invalid_utf8(std::string_view text) noexcept {
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t length = static_cast<unsigned char>(text[at]) < 0x80 ? 1 : utf8_character_bytes(text.substr(at));
    if (length == 0) return at;
    at += length;
  }
  return std::string_view::npos;
}

void append_utf8(std::string& to, std::uint32_t character) {
  const auto tail = [&](unsigned shift) { to.push_back(static_cast<char>(0x80U | ((character >> shift) & 0x3fU))); };
  if (character < 0x80) {
    to.push_back(static_cast<char>(character));
  } else if (character < 0x800) {
    to.push_back(static_cast<char>(0xc0U | (character >> 6U)));
    tail(0);
  } else if (character < 0x10000) {
    to.push_back(static_cast<char>(0xe0U | (character >> 12U)));
    tail(6);
    tail(0);
  } else {
    to.push_back(static_cast<char>(0xf0U | (character >> 18U)));
    tail(12);
    tail(6);
    tail(0);
  }
}

std::size_t line_at(std::string_view text, std::size_t offset) noexcept {
  text = text.substr(0, offset);
  return 1 + static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
}

}  // namespace zkr::detail

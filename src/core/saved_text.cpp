#include "core/saved_text.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace zkr::detail {
namespace {

bool is_surrogate(std::uint32_t unit) noexcept { return unit >= 0xd800 && unit <= 0xdfff; }

error invalid_encoding(text_encoding claimed) {
  const std::string name = claimed.unit_bytes == 2 ? "UTF-16" : "UTF-32";
  return error(errc::invalid_argument, {}, {},
               "the file starts as " + name + " but contains invalid " + name + "; save it as UTF-8");
}

}  // namespace

std::uint32_t text_encoding::first_unit(std::string_view bytes) const noexcept {
  std::uint32_t unit = 0;
  for (std::size_t i = 0; i < unit_bytes; ++i) {
    unit = unit << 8U | static_cast<unsigned char>(bytes[is_big_endian ? i : unit_bytes - 1 - i]);
  }
  return unit;
}

text_encoding detect_encoding(std::string_view start) noexcept {
  using namespace std::string_view_literals;
  if (start.starts_with(utf8_byte_order_mark)) return {1, false, 3};
  if (start.starts_with("\xFF\xFE\0\0"sv)) return {4, false, 4};
  if (start.starts_with("\0\0\xFE\xFF"sv)) return {4, true, 4};
  if (start.starts_with("\xFF\xFE")) return {2, false, 2};
  if (start.starts_with("\xFE\xFF")) return {2, true, 2};
  if (start.size() < 4) return {};
  for (const bool is_big_endian : {false, true}) {
    const text_encoding guess{2, is_big_endian, 0};
    const auto is_ascii = [](std::uint32_t unit) { return unit >= '\t' && unit <= '~'; };
    if (is_ascii(guess.first_unit(start)) && is_ascii(guess.first_unit(start.substr(2)))) return guess;
  }
  return {};
}

std::string binary_format(std::string_view start) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 7> formats{{
      {"\x1F\x8B", "compressed with gzip; decompress it first"},
      {"\x28\xB5\x2F\xFD", "compressed with zstd; decompress it first"},
      {"\xFD\x37zXZ", "compressed with xz; decompress it first"},
      {"BZh91AY&", "compressed with bzip2; decompress it first"},
      {"PK\x03\x04", "a ZIP archive or an office document; extract it, or save it as plain text"},
      {"%PDF-1.", "a PDF document; save it as plain text"},
      {"{\\rtf1", "in Rich Text Format; save it as plain text"},
  }};
  for (const auto& [signature, what] : formats) {
    if (start.starts_with(signature)) return "the file is " + std::string(what);
  }
  return {};
}

result<std::string> to_utf8(std::string_view bytes, text_encoding from) {
  if (from.unit_bytes == 1) return std::string(bytes);
  if (bytes.size() % from.unit_bytes != 0) return invalid_encoding(from);
  const auto take = [&bytes, from] {
    const std::uint32_t unit = from.first_unit(bytes);
    bytes.remove_prefix(from.unit_bytes);
    return unit;
  };
  std::string text;
  text.reserve(bytes.size() / from.unit_bytes);
  while (!bytes.empty()) {
    std::uint32_t character = take();
    if (character > 0x10ffff) return invalid_encoding(from);
    if (is_surrogate(character)) {
      if (from.unit_bytes != 2 || character > 0xdbff || bytes.empty()) return invalid_encoding(from);
      const std::uint32_t second = take();
      if (!is_surrogate(second) || second < 0xdc00) return invalid_encoding(from);
      character = 0x10000 + ((character - 0xd800) << 10U) + (second - 0xdc00);
    }
    append_utf8(text, character);
  }
  return text;
}

result<std::string> decode_saved(std::string_view saved) {
  if (std::string format = binary_format(saved); !format.empty()) {
    return error(errc::invalid_argument, {}, {}, std::move(format));
  }
  const text_encoding encoding = detect_encoding(saved);
  auto decoded = to_utf8(saved.substr(encoding.mark_bytes), encoding);
  if (!decoded) return decoded;
  std::string& text = *decoded;
  const std::string_view all = text;
  std::size_t kept = 0;
  for (std::size_t at = 0; at < all.size();) {
    if ((kept == 0 || all[kept - 1] == '\n') && all.substr(at).starts_with(utf8_byte_order_mark)) {
      at += utf8_byte_order_mark.size();
      continue;
    }
    const char c = all[at++];
    if (c == '\r' && at < all.size() && all[at] == '\n') ++at;
    text[kept++] = c == '\r' ? '\n' : c;
  }
  text.resize(kept);
  return decoded;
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

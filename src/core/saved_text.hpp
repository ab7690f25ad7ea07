#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "zkrecipes/result.hpp"

// Text files are UTF-8, with any line endings and with or without a byte order mark.
namespace zkr::detail {

inline constexpr const char* nul_byte_message =
    "the file contains a NUL byte; it must be UTF-8 text, and not UTF-16, compressed or binary";

/// Returns the text of a file with line feeds. CRLF and CR become LF. Byte order marks are removed from the start
/// of every line, because joining two files leaves one there. Bytes that are not UTF-8 stay unchanged.
/// @par Errors  invalid_argument, with `nul_byte_message` as its detail.
[[nodiscard]] result<std::string> decode_saved(std::string_view saved);

/// Returns the length of the UTF-8 character at the start of `text`, or 0 if no valid character starts there.
[[nodiscard]] std::size_t utf8_character_bytes(std::string_view text) noexcept;
/// Returns the offset of the first byte that is not valid UTF-8, or `npos`.
[[nodiscard]] std::size_t find_invalid_utf8(std::string_view text) noexcept;
[[nodiscard]] inline bool is_utf8(std::string_view text) noexcept {
  return find_invalid_utf8(text) == std::string_view::npos;
}

void append_utf8(std::string& to, std::uint32_t character);

/// Returns the number, from 1, of the line that contains `offset`.
[[nodiscard]] std::size_t line_at(std::string_view text, std::size_t offset) noexcept;

inline constexpr std::string_view utf8_byte_order_mark = "\xEF\xBB\xBF";

}  // namespace zkr::detail

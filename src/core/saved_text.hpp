#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "zkrecipes/result.hpp"

// Decodes text files, whichever way an editor or a shell saved them.
namespace zkr::detail {

/// How a file stores its characters.
struct text_encoding {
  std::size_t unit_bytes = 1;  ///< 1 for UTF-8 and other encodings that extend ASCII, 2 for UTF-16, 4 for UTF-32.
  bool is_big_endian = false;
  std::size_t mark_bytes = 0;  ///< The length of the byte order mark.

  /// Returns the code unit at the start of `bytes`, which must have at least `unit_bytes` bytes.
  [[nodiscard]] std::uint32_t first_unit(std::string_view bytes) const noexcept;
};

/// The number of bytes that `detect_encoding` and `binary_format` need from the start of a file.
inline constexpr std::size_t signature_bytes = 8;

/// Detects the encoding from the byte order mark. Without a mark, two ASCII characters in UTF-16 identify UTF-16.
[[nodiscard]] text_encoding detect_encoding(std::string_view start) noexcept;

/// If `start` has the signature of a well-known format that is not plain text, such as gzip, returns a message that says
/// so. Otherwise returns an empty string.
[[nodiscard]] std::string binary_format(std::string_view start);

/// Converts text to UTF-8. Text in a one-byte encoding stays unchanged.
/// @par Errors  invalid_argument: the bytes are not valid UTF-16 or UTF-32.
[[nodiscard]] result<std::string> to_utf8(std::string_view bytes, text_encoding from);

/// Returns the text of a file as UTF-8 with line feeds. CRLF and CR become LF. Byte order marks are removed from the start
/// of every line, because joining two files leaves one there. Bytes that are not UTF-8 stay unchanged.
/// @par Errors  invalid_argument: the detail says why the file is not text, and what to do.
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

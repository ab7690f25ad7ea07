#include "cli/common/text.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

/// Escapes invalid UTF-8, and the control characters for which `is_kept`, given the text from there on, returns false.
template <typename Predicate>
std::string escape_controls(std::string_view text, Predicate is_kept) {
  std::string safe;
  safe.reserve(text.size());
  while (!text.empty()) {
    const auto first = static_cast<unsigned char>(text.front());
    const std::size_t bytes = detail::utf8_character_bytes(text);
    const bool is_control =
        first < 0x20 || first == 0x7F || (bytes == 2 && first == 0xC2 && static_cast<unsigned char>(text[1]) < 0xA0);
    if (bytes == 0 || (is_control && !is_kept(text))) {
      safe += fmt::format("\\x{:02x}", first);
      text.remove_prefix(1);
    } else {
      safe += text.substr(0, bytes);
      text.remove_prefix(bytes);
    }
  }
  return safe;
}

}  // namespace

std::string printable(std::string_view text) {
  return escape_controls(text, [](std::string_view) { return false; });
}

std::string printable_lines(std::string_view text) {
  return escape_controls(text, [](std::string_view rest) {
    return rest.front() == '\n' || rest.front() == '\t' || rest.starts_with("\r\n");
  });
}

std::string counted(std::size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string rough_duration(std::int64_t milliseconds) {
  const auto seconds = std::max<std::int64_t>(milliseconds, 0) / 1000;
  if (seconds < 120) return fmt::format("{}s", seconds);
  if (seconds < 7'200) return fmt::format("{}m", seconds / 60);
  return seconds < 172'800 ? fmt::format("{}h", seconds / 3'600) : fmt::format("{}d", seconds / 86'400);
}

}  // namespace zkr::cli

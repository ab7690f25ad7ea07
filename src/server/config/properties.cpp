#include "server/config/properties.hpp"

#include <charconv>
#include <cstdint>

#include "core/ascii.hpp"
#include "core/saved_text.hpp"

namespace zkr::backend {

namespace {

constexpr bool is_space(char c) noexcept { return c == ' ' || c == '\t' || c == '\f'; }

std::string_view without_leading(std::string_view text) {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  return text;
}

// Like Java's String.trim, removes spaces and all characters below the space.
std::string trimmed(const std::string& text) {
  return std::string(detail::trim_if(text, [](char c) { return static_cast<unsigned char>(c) <= ' '; }));
}

bool is_continued(std::string_view line) {
  std::size_t backslashes = 0;
  while (backslashes < line.size() && line[line.size() - 1 - backslashes] == '\\') ++backslashes;
  return backslashes % 2 == 1;
}

// Consumes the four hexadecimal digits that follow "\u".
std::optional<std::uint32_t> take_hex4(std::string_view& text) {
  std::uint32_t value = 0;
  if (text.size() < 4) return std::nullopt;
  const char* const end = text.data() + 4;
  if (std::from_chars(text.data(), end, value, 16).ptr != end) return std::nullopt;
  text.remove_prefix(4);
  return value;
}

// Consumes the character that follows "\u". A surrogate pair becomes one code point.
std::optional<std::uint32_t> take_character(std::string_view& text) {
  const auto first = take_hex4(text);
  if (!first || *first < 0xd800 || *first > 0xdfff) return first;
  if (*first > 0xdbff || text.substr(0, 2) != "\\u") return std::nullopt;
  text.remove_prefix(2);
  const auto second = take_hex4(text);
  if (!second || *second < 0xdc00 || *second > 0xdfff) return std::nullopt;
  return 0x10000 + ((*first - 0xd800) << 10U) + (*second - 0xdc00);
}

/// Returns an error message, or "" on success.
std::string unescape(std::string_view text, std::string& into) {
  while (!text.empty()) {
    const char c = text.front();
    text.remove_prefix(1);
    if (c != '\\') {
      into.push_back(c);
      continue;
    }
    if (text.empty()) break;  // a backslash at the end of the file
    const char escaped = text.front();
    text.remove_prefix(1);
    switch (escaped) {
      case 't': into.push_back('\t'); break;
      case 'n': into.push_back('\n'); break;
      case 'r': into.push_back('\r'); break;
      case 'f': into.push_back('\f'); break;
      case 'u': {
        const auto point = take_character(text);
        if (!point) return "\\u must be followed by four hexadecimal digits that encode a character";
        if (*point == 0) return "the line contains a NUL character";
        detail::append_utf8(into, *point);
        break;
      }
      default: into.push_back(escaped);
    }
  }
  return {};
}

// Returns the position of the first unescaped separator, which ends the key.
std::size_t end_of_key(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    if (line[at] == '\\') {
      ++at;
    } else if (line[at] == '=' || line[at] == ':' || is_space(line[at])) {
      return at;
    }
  }
  return line.size();
}

std::string split(std::string_view line, property_spaces spaces, property_line& into) {
  const std::size_t end = end_of_key(line);
  std::string_view value = without_leading(line.substr(end));
  into.separator = value.starts_with('=') || value.starts_with(':') ? value.front() : ' ';
  if (into.separator != ' ') value = without_leading(value.substr(1));
  std::string bad = unescape(line.substr(0, end), into.key);
  if (bad.empty()) bad = unescape(value, into.value);
  if (spaces == property_spaces::trimmed) {
    into.key = trimmed(into.key);
    into.value = trimmed(into.value);
  }
  return bad;
}

}  // namespace

properties parse_properties(std::string_view text, property_spaces spaces) {
  properties read;
  const auto decoded = detail::decode_saved(text);
  if (!decoded) {
    read.bad = {1, decoded.error().detail()};
    return read;
  }
  std::string_view rest = *decoded;
  int number = 0;
  const auto take_line = [&] {
    ++number;
    return without_leading(detail::take_until(rest, '\n'));
  };
  while (!rest.empty()) {
    std::string_view line = take_line();
    if (line.empty() || line.front() == '#' || line.front() == '!') continue;
    property_line one;
    one.line = number;
    std::string whole(line);
    while (is_continued(line)) {
      whole.pop_back();
      line = take_line();
      whole.append(line);
    }
    if (whole.empty()) continue;
    if (std::string bad = split(whole, spaces, one); !bad.empty()) {
      read.bad = {one.line, std::move(bad)};
      break;
    }
    read.list.push_back(std::move(one));
  }
  return read;
}

std::string format_property(std::string_view key, std::string_view value) {
  std::string line(key);
  line.push_back('=');
  for (const char c : value) {
    switch (c) {
      case '\\': line.append("\\\\"); break;
      case '\n': line.append("\\n"); break;
      case '\r': line.append("\\r"); break;
      case '\t': line.append("\\t"); break;
      case '\f': line.append("\\f"); break;
      default: line.push_back(c);
    }
  }
  return line;
}

}  // namespace zkr::backend

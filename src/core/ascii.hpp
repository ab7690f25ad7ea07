#pragma once

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Operations on text that do not depend on the locale. Bytes outside ASCII stay unchanged.
namespace zkr::detail {

[[nodiscard]] constexpr bool is_ascii_alphanumeric(char c) noexcept {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

[[nodiscard]] inline std::string ascii_lower(std::string_view text) {
  std::string converted(text);
  for (char& c : converted) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return converted;
}

[[nodiscard]] inline std::string ascii_upper(std::string_view text) {
  std::string converted(text);
  for (char& c : converted) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  return converted;
}

/// Removes the characters for which `is_space` returns true from both ends of `text`.
template <typename Predicate>
[[nodiscard]] constexpr std::string_view trim_if(std::string_view text, Predicate is_space) noexcept {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  return text;
}

/// Removes the characters in `spaces` from both ends of `text`.
[[nodiscard]] constexpr std::string_view trim(std::string_view text, std::string_view spaces) noexcept {
  return trim_if(text, [spaces](char c) { return spaces.find(c) != std::string_view::npos; });
}

/// Removes the text up to and including the first `separator` from `text`, and returns it without the separator. If there is
/// no separator, it takes all of `text`.
constexpr std::string_view take_until(std::string_view& text, char separator) noexcept {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

/// Splits `text` at each of the characters in `separators`. Empty parts are kept, so there is always at least one part.
[[nodiscard]] inline std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (std::size_t at = 0; at <= text.size(); at += parts.back().size() + 1) {
    parts.push_back(text.substr(at, text.find_first_of(separators, at) - at));
  }
  return parts;
}

/// Parses all of `text`. An integer may have a base other than 10.
template <typename Number, typename... Base>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, Base... base) {
  Number value{};
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), value, base...);
  return problem == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

/// Stores the result of `parse_number` in `into`. If there is none, returns false and leaves `into` unchanged.
template <typename Number>
[[nodiscard]] bool parse_into(std::string_view text, Number& into, int base = 10) {
  const auto number = parse_number<Number>(text, base);
  if (number) into = *number;
  return number.has_value();
}

}  // namespace zkr::detail

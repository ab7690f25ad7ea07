#include <algorithm>

#include "recipes/config_store/config_index.hpp"

namespace zkr {
namespace {

error wrong(std::size_t line, const char* how) {
  return error(errc::invalid_argument, "parse", {}, "line " + std::to_string(line) + ": " + how);
}

void append_escaped(std::string& to, std::string_view value) {
  for (const char one : value) {
    switch (one) {
      case '\\': to += "\\\\"; break;
      case '\n': to += "\\n"; break;
      case '\r': to += "\\r"; break;
      default: to += one;
    }
  }
}

/// Returns std::nullopt if the text has an invalid escape sequence.
std::optional<std::string> without_escapes(std::string_view text) {
  std::string value;
  value.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\') {
      value += text[i];
      continue;
    }
    if (++i == text.size()) return std::nullopt;
    switch (text[i]) {
      case '\\': value += '\\'; break;
      case 'n': value += '\n'; break;
      case 'r': value += '\r'; break;
      default: return std::nullopt;
    }
  }
  return value;
}

}  // namespace

std::string format_config(const config_content& what) {
  std::string text;
  for (const auto& [key, value] : what) {
    text.append(key).push_back('=');
    append_escaped(text, value);
    text.push_back('\n');
  }
  return text;
}

result<config_content> parse_config(std::string_view text) {
  config_content all;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto end = std::min(text.find('\n'), text.size());
    auto line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.find_first_not_of(" \t") == std::string_view::npos || line.front() == '#') continue;
    const auto equals = line.find('=');
    if (equals == std::string_view::npos) return wrong(number, "expected KEY=VALUE");
    const auto key = line.substr(0, equals);
    if (!recipes::is_config_key(key)) return wrong(number, recipes::no_config_key);
    auto value = without_escapes(line.substr(equals + 1));
    if (!value) return wrong(number, "a backslash must be followed by \\, n or r");
    if (!all.emplace(key, *std::move(value)).second) return wrong(number, "the key appears more than once");
  }
  return all;
}

std::vector<config_difference> diff(const config_content& before, const config_content& after) {
  std::vector<config_difference> all;
  auto old = before.begin();
  auto now = after.begin();
  while (old != before.end() || now != after.end()) {
    if (now == after.end() || (old != before.end() && old->first < now->first)) {
      all.push_back({old->first, old->second, std::nullopt});
      ++old;
    } else if (old == before.end() || now->first < old->first) {
      all.push_back({now->first, std::nullopt, now->second});
      ++now;
    } else {
      if (old->second != now->second) all.push_back({now->first, old->second, now->second});
      ++old;
      ++now;
    }
  }
  return all;
}

namespace recipes {

bool is_config_key(std::string_view key) noexcept {
  if (key.empty() || key.front() == '#' || key.front() == ' ' || key.back() == ' ') return false;
  return std::none_of(key.begin(), key.end(),
                      [](char one) { return one == '=' || static_cast<unsigned char>(one) < 0x20 || one == '\x7F'; });
}

}  // namespace recipes

}  // namespace zkr

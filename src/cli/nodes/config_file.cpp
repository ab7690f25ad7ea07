#include "cli/nodes/config_file.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

error no_config(const char* why) { return error(errc::invalid_argument, "parse", {}, why); }

/// The object of `zkr config get --json`, or unset: lines may begin with a brace as well.
std::optional<result<config_content>> from_json(const std::string& text) {
  const auto object = nlohmann::json::parse(text, nullptr, false);
  if (!object.is_object()) return std::nullopt;
  const auto found = object.find("content");
  if (found == object.end() || !found->is_object())
    return no_config("the JSON document has no \"content\" object; use the format that zkr config get --json prints");
  config_content content;
  for (const auto& [key, value] : found->items()) {
    if (!value.is_string()) return no_config("every value in \"content\" must be a string");
    content.emplace(key, value.get<std::string>());
  }
  return content;
}

// The library for JSON takes nothing else.
bool is_utf8(const std::string& text) {
  try {
    static_cast<void>(nlohmann::json(text).dump());
    return true;
  } catch (const nlohmann::json::exception&) {
    return false;
  }
}

}  // namespace

result<config_content> parse_config_file(std::string_view saved) {
  auto decoded = detail::decode_saved(saved);
  if (!decoded) return no_config(decoded.error().detail().c_str());
  std::string text = *std::move(decoded);
  // Line ends of old: a carriage return alone.
  if (text.find('\n') == std::string::npos) std::replace(text.begin(), text.end(), '\r', '\n');
  auto json = text.starts_with('{') ? from_json(text) : std::nullopt;
  auto content = json ? *std::move(json) : parse_config(text);
  if (content && content->empty()) {
    return no_config(
        "the input has no keys, so publishing it would remove every key; to remove keys, use zkr config set --remove");
  }
  return content;
}

std::size_t line_in_another_encoding(std::string_view saved) {
  const std::string text = detail::decode_saved(saved).value_or("");
  std::size_t line = 1;
  for (std::size_t begin = 0; begin < text.size(); ++line) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    if (!is_utf8(text.substr(begin, end - begin))) return line;
    begin = end + 1;
  }
  return 0;
}

}  // namespace zkr::cli

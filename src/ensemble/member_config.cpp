#include "ensemble/member_config.hpp"

#include <utility>

#include "core/ascii.hpp"

namespace zkr::testing {

member_config member_config::parse(std::string text, std::string dynamic_text) {
  member_config config{std::move(text), std::move(dynamic_text), {}, {}};
  config.settings = backend::parse_properties(config.text);
  std::string lines;
  for (const auto& one : config.settings.list) lines += one.key + "=" + one.value + "\n";
  for (const auto& one : backend::parse_properties(config.dynamic_text).list) lines += one.key + "=" + one.value + "\n";
  const auto name = config.dynamic_file().filename().string();
  if (!config.dynamic_text.empty()) lines += "version=" + name.substr(name.rfind('.') + 1) + "\n";
  config.quorum = detail::read_published_config(lines);
  return config;
}

std::string member_config::value(std::string_view key) const {
  std::string found;
  for (const auto& one : settings.list) {
    if (one.key == key) found = one.value;
  }
  return found;
}

std::uint16_t member_config::port(std::string_view key) const {
  return detail::parse_number<std::uint16_t>(value(key)).value_or(0);
}

}  // namespace zkr::testing

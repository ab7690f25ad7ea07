#include "cli/nodes/config_json.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "cli/files/json_text.hpp"
#include "core/base64.hpp"
#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

error invalid_config_json(std::string why) { return error(errc::invalid_argument, {}, {}, std::move(why)); }

result<config_content> content_of_members(const nlohmann::json& object) {
  config_content content;
  for (const auto& [key, value] : object.get_ref<const nlohmann::json::object_t&>()) {
    if (value.is_structured() || value.is_null()) {
      return invalid_config_json(
          fmt::format("the value of '{}' is a JSON {}; a configuration is flat, so use a string, a number or a boolean",
                      key.substr(0, 200), value.type_name()));
    }
    content.emplace_hint(content.end(), key, value.is_string() ? value.get<std::string>() : value.dump());
  }
  return content;
}

/// json_line() adds a field KEY_base64 beside each value that is not UTF-8, and the parser drops such fields again. To keep a
/// real key named KEY_base64 from being dropped, config_json() also lists that key in "content_base64".
constexpr std::string_view added_suffix = "_base64";

bool looks_added(const config_content& content, const std::string& key) {
  if (!key.ends_with(added_suffix)) return false;
  const auto original = content.find(key.substr(0, key.size() - added_suffix.size()));
  return original != content.end() && !detail::is_utf8(original->second);
}

}  // namespace

result<nlohmann::ordered_json> config_json(std::uint64_t generation, const config_content& content) {
  // Append the keys, which are known to be distinct. Inserting into an ordered_json object would search all earlier keys.
  nlohmann::ordered_json::object_t values;
  nlohmann::ordered_json::object_t exact;
  values.reserve(content.size());
  for (const auto& [key, value] : content) {
    if (!detail::is_utf8(key)) {
      return invalid_config_json(fmt::format("the key '{}' is not UTF-8, so JSON cannot hold it; omit --json", key));
    }
    values.emplace_back(key, value);
    if (!detail::is_utf8(value) || looks_added(content, key)) exact.emplace_back(key, detail::to_base64(value));
  }
  nlohmann::ordered_json document{{"generation", generation}};
  document["content"] = std::move(values);
  if (!exact.empty()) document["content_base64"] = std::move(exact);
  return result<nlohmann::ordered_json>(std::move(document));
}

result<config_content> parse_config_json(std::string_view text, bool accepts_flat_object) {
  const auto document = parse_json(text, json_fractions::as_strings);
  if (!document) return document.error();
  if (!document->is_object()) return invalid_config_json("the JSON document must be an object");
  const auto members = document->find("content");
  if (members == document->end() || !members->is_object()) {
    // Accept a flat object only with --format json, because the file could also be a JSON error message from a server.
    if (accepts_flat_object) return content_of_members(*document);
    return invalid_config_json(
        "the JSON document has no \"content\" object, which zkr config get --json prints; to publish the members of a "
        "flat object, use --format json");
  }
  for (const auto& [name, value] : document->get_ref<const nlohmann::json::object_t&>()) {
    if (name == "generation" || name == "content" || (name == "content_base64" && value.is_object())) continue;
    return invalid_config_json(
        fmt::format("the field '{}' would be ignored; move it into \"content\", or remove it", name.substr(0, 200)));
  }
  auto content = content_of_members(*members);
  const auto exact = document->find("content_base64");
  if (!content || exact == document->end()) return content;
  for (const auto& [key, value] : exact->get_ref<const nlohmann::json::object_t&>()) {
    auto bytes = value.is_string() ? detail::from_base64(value.get_ref<const std::string&>()) : std::nullopt;
    if (!bytes) return invalid_config_json(fmt::format("'{}' in \"content_base64\" is not base64", key.substr(0, 200)));
    const auto added = content->find(key + std::string(added_suffix));
    const bool was_added =
        added != content->end() && !detail::is_utf8(*bytes) && !exact->contains(added->first) && value == added->second;
    if (was_added) content->erase(added);
    const auto [entry, is_new] = content->try_emplace(key, *bytes);
    if (is_new) continue;
    // For a value that is not UTF-8, config_json() puts an approximation into "content". If "content" differs from that
    // approximation, the user has edited it, and the edit would be lost.
    const auto printed = [](const std::string& some) {
      return nlohmann::json(some).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    };
    if (printed(entry->second) != printed(*bytes)) {
      return invalid_config_json(fmt::format(
          "'{}' has different values in \"content\" and \"content_base64\"; remove one of them{}", key.substr(0, 200),
          was_added ? fmt::format(", and remove '{}{}' too, or it becomes a key", key.substr(0, 200), added_suffix)
                    : ""));
    }
    entry->second = *std::move(bytes);
  }
  return content;
}

}  // namespace zkr::cli

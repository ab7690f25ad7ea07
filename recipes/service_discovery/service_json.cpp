#include "recipes/service_discovery/service_json.hpp"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "core/ascii.hpp"
#include "recipes/common/registration/endpoints.hpp"

namespace zkr {
namespace {

using ordered_json = nlohmann::ordered_json;  // Keeps Jackson's field order, including a payload's @class.

constexpr int deepest = 200;

constexpr std::array<std::pair<service_type, std::string_view>, 4> types = {
    {{service_type::dynamic, "DYNAMIC"},
     {service_type::permanent, "PERMANENT"},
     {service_type::fixed, "STATIC"},
     {service_type::dynamic_sequential, "DYNAMIC_SEQUENTIAL"}}};

/// Whether the JSON text is nested deeper than `limit`. Serializing or comparing such a document could overflow the stack.
bool too_deep(std::string_view text, int limit) {
  int depth = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\') ++i;
      if (c == '"') in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      if (++depth > limit) return true;
    } else if (c == '}' || c == ']') {
      --depth;
    }
  }
  return false;
}

/// Returns std::nullopt if the text is not JSON, or is nested too deeply.
std::optional<ordered_json> parse(std::string_view text, int max_depth) {
  if (too_deep(text, max_depth)) return std::nullopt;
  auto all = ordered_json::parse(text, nullptr, false);
  if (all.is_discarded()) return std::nullopt;
  return std::make_optional(std::move(all));
}

/// Calls `part(text, is_variable)` for each part of a URI template. Returns false if the braces do not match.
template <typename Part>
bool for_each_part(std::string_view spec, Part part) {
  while (!spec.empty()) {
    const auto brace = spec.find_first_of("{}");
    if (brace != 0) part(spec.substr(0, brace), false);
    if (brace == std::string_view::npos) return true;
    const auto end = spec.find_first_of("{}", brace + 1);
    if (spec[brace] == '}' || end == std::string_view::npos || spec[end] == '{') return false;
    if (end > brace + 1) part(spec.substr(brace + 1, end - brace - 1), true);
    spec.remove_prefix(end + 1);
  }
  return true;
}

template <typename T>
ordered_json or_null(const std::optional<T>& value) {
  return value ? ordered_json(*value) : ordered_json(nullptr);
}

ordered_json text_or_null(const std::string& text) { return text.empty() ? ordered_json(nullptr) : ordered_json(text); }

/// Replaces invalid UTF-8 with U+FFFD instead of throwing.
std::string as_text(const ordered_json& what) {
  return what.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

error no_instance(std::string_view why) {
  return error(errc::data_inconsistency, "parse_service_instance", {},
               "invalid service instance JSON: " + std::string(why));
}

/// Returns a field, or nullptr if it is missing or null.
const ordered_json* present(const ordered_json& of, const char* name) {
  const auto found = of.find(name);
  return found == of.end() || found->is_null() ? nullptr : &*found;
}

/// Copies a field into `into`, unless it is missing or null. Returns false if it has the wrong type.
bool take(const ordered_json& of, const char* name, std::string& into) {
  const auto* found = present(of, name);
  if (found == nullptr) return true;
  if (!found->is_string()) return false;
  into = found->get<std::string>();
  return true;
}

bool take(const ordered_json& of, const char* name, std::optional<std::int32_t>& into) {
  const auto* found = present(of, name);
  if (found == nullptr) return true;
  if (!found->is_number_integer()) return false;
  const auto number = found->get<std::int64_t>();
  if (number < std::numeric_limits<std::int32_t>::min() || number > std::numeric_limits<std::int32_t>::max()) {
    return false;
  }
  into = static_cast<std::int32_t>(number);
  return true;
}

bool take_type(const ordered_json& of, service_type& into) {
  std::string word = "DYNAMIC";
  if (!take(of, "serviceType", word)) return false;
  for (const auto& [type, name] : types) {
    if (name != word) continue;
    into = type;
    return true;
  }
  return false;
}

bool take_uri_spec(const ordered_json& of, std::string& into) {
  const auto* spec = present(of, "uriSpec");
  if (spec == nullptr) return true;
  const auto* parts = spec->is_object() ? present(*spec, "parts") : nullptr;
  if (parts == nullptr || !parts->is_array()) return false;
  for (const auto& part : *parts) {
    std::string value;
    if (!part.is_object() || !take(part, "value", value)) return false;
    const auto* variable = present(part, "variable");
    into += variable != nullptr && *variable == true ? "{" + value + "}" : value;
  }
  return for_each_part(into, [](std::string_view, bool) {});
}

bool take_enabled(const ordered_json& of, bool& into) {
  const auto found = of.find("enabled");
  if (found == of.end()) return true;
  if (!found->is_boolean() && !found->is_null()) return false;
  into = found->is_boolean() && found->get<bool>();  // Jackson reads null as false
  return true;
}

std::string variable(const service_instance& of, std::string_view name) {
  const auto number = [](const std::optional<std::int32_t>& value) { return value ? std::to_string(*value) : ""; };
  if (name == "scheme") return of.ssl_port ? "https" : "http";
  if (name == "name") return of.name;
  if (name == "id") return of.id;
  if (name == "address") return of.address;
  if (name == "port") return number(of.port);
  if (name == "ssl-port") return number(of.ssl_port);
  if (name == "registration-time-utc") return std::to_string(of.registration_time);
  if (name == "service-type") return detail::ascii_lower(to_string(of.type));
  if (name == "[") return "{";
  return name == "]" ? "}" : "";
}

}  // namespace

std::string_view to_string(service_type type) noexcept {
  for (const auto& [one, name] : types) {
    if (one == type) return name;
  }
  return "?";
}

result<std::string> to_json(const service_instance& of) {
  const auto wrong = [](const char* what) { return error(errc::invalid_argument, "service_instance", {}, what); };
  ordered_json all = {{"name", of.name},
                      {"id", of.id},
                      {"address", text_or_null(of.address)},
                      {"port", or_null(of.port)},
                      {"sslPort", or_null(of.ssl_port)},
                      {"payload", nullptr},
                      {"registrationTimeUTC", of.registration_time},
                      {"serviceType", to_string(of.type)},
                      {"uriSpec", nullptr},
                      {"enabled", of.enabled}};
  if (!of.payload.empty()) {
    auto payload = parse(of.payload, deepest);
    if (!payload) return wrong("payload: must be valid JSON, nested at most 200 levels deep");
    all["payload"] = *std::move(payload);
  }
  if (!of.uri_spec.empty()) {
    auto parts = ordered_json::array();
    const bool matched = for_each_part(of.uri_spec, [&](std::string_view value, bool is_variable) {
      parts.push_back({{"value", value}, {"variable", is_variable}});
    });
    if (!matched) return wrong("uri_spec: braces must be balanced and not nested");
    all["uriSpec"] = {{"parts", std::move(parts)}};
  }
  return as_text(all);
}

result<service_instance> parse_service_instance(std::string_view text) {
  const auto all = parse(text, deepest + 1);  // `deepest` limits the payload; the document adds one level.
  if (!all || !all->is_object()) return no_instance("the document is not a JSON object");
  service_instance found;
  if (!take(*all, "name", found.name) || found.name.empty()) return no_instance("name must be a non-empty string");
  if (!take(*all, "id", found.id) || found.id.empty()) return no_instance("id must be a non-empty string");
  if (!take(*all, "address", found.address)) return no_instance("address must be a string");
  if (!take(*all, "port", found.port)) return no_instance("port must be a 32-bit integer");
  if (!take(*all, "sslPort", found.ssl_port)) return no_instance("sslPort must be a 32-bit integer");
  if (const auto* payload = present(*all, "payload")) found.payload = as_text(*payload);
  if (const auto* time = present(*all, "registrationTimeUTC")) {
    if (!time->is_number_integer()) return no_instance("registrationTimeUTC must be an integer");
    found.registration_time = time->get<std::int64_t>();
  }
  if (!take_type(*all, found.type)) return no_instance("serviceType has an unknown value");
  if (!take_uri_spec(*all, found.uri_spec)) return no_instance("uriSpec is invalid");
  if (!take_enabled(*all, found.enabled)) return no_instance("enabled must be true or false");
  return found;
}

std::string recipes::with_defaults(std::string data, const service_instance& registered) {
  auto all = parse(data, deepest + 1);
  if (!all || !all->is_object()) return data;
  bool has_changed = false;
  const auto fill = [&](const char* name, const ordered_json& unset, const ordered_json& value) {
    if (const auto* given = present(*all, name); given != nullptr && *given != unset) return;
    (*all)[name] = value;
    has_changed = true;
  };
  fill("id", "", registered.id);
  const auto* address = present(*all, "address");
  if (address != nullptr && address->is_string() && names_no_host(address->get<std::string>())) (*all)["address"] = "";
  fill("address", "", registered.address);
  fill("registrationTimeUTC", 0, registered.registration_time);
  if (!has_changed) return data;
  auto text = as_text(*all);
  return parse_service_instance(text) ? std::move(text) : std::move(data);
}

std::string service_uri(const service_instance& of) {
  std::string uri;
  for_each_part(of.uri_spec, [&](std::string_view value, bool is_variable) {
    const bool is_ipv6 = std::count(of.address.begin(), of.address.end(), ':') > 1;
    if (!is_variable || value != "address" || !is_ipv6) {
      uri += is_variable ? variable(of, value) : std::string(value);
      return;
    }
    const bool is_host = uri.ends_with("//") || uri.ends_with('@') || (uri.empty() && of.uri_spec != "{address}");
    const std::string bare(detail::trim(of.address, "[]"));
    uri += is_host ? '[' + bare + ']' : uri.ends_with('[') ? bare : of.address;
  });
  return uri;
}

}  // namespace zkr

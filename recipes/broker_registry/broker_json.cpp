#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <nlohmann/json.hpp>
#include <set>

#include "core/ascii.hpp"
#include "recipes/broker_registry/broker_record.hpp"
#include "recipes/common/registration/endpoints.hpp"

namespace zkr {
namespace {

using nlohmann::json;

constexpr std::int32_t written_version = 5;

error no_broker(std::string_view why) {
  return error(errc::data_inconsistency, "parse_broker", {}, "invalid broker JSON: " + std::string(why));
}

/// Returns an integer field of an object, or `otherwise` if the field is missing or is not an integer.
std::int64_t number(const json& of, const char* name, std::int64_t otherwise) {
  const auto found = of.find(name);
  if (found == of.end() || !found->is_number_integer()) return otherwise;
  return found->get<std::int64_t>();
}

std::string text(const json& of, const char* name) {
  const auto found = of.find(name);
  return found != of.end() && found->is_string() ? found->get<std::string>() : std::string();
}

std::int64_t number_in(const std::string& digits) {
  std::int64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return value;
}

/// Parses "LISTENER://host:port". The host may be in brackets, or empty.
std::optional<broker_endpoint> parse_endpoint(std::string_view uri) {
  const auto slashes = uri.find("://");
  const auto colon = uri.rfind(':');
  if (slashes == std::string_view::npos || colon == std::string_view::npos || colon < slashes + 3) return std::nullopt;
  broker_endpoint found;
  found.listener = uri.substr(0, slashes);
  auto host = uri.substr(slashes + 3, colon - slashes - 3);
  if (host.size() > 1 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  found.host = host;
  if (!detail::parse_into(uri.substr(colon + 1), found.port)) return std::nullopt;
  found.protocol = found.listener;
  return found;
}

/// Kafka looks up the names of listeners and protocols in upper case only.
std::string in_capitals(std::string_view name) { return detail::ascii_upper(name); }

std::string endpoint_text(const broker_endpoint& one) {
  const auto host = one.host.find(':') == std::string::npos ? one.host : "[" + one.host + "]";
  return fmt::format("{}://{}:{}", in_capitals(one.listener), host, one.port);
}

json broker_object(const broker_info& of) {
  json all = {{"version", written_version},
              {"host", nullptr},
              {"port", -1},
              {"jmx_port", of.jmx_port},
              {"timestamp", std::to_string(of.timestamp)},
              {"endpoints", json::array()},
              {"listener_security_protocol_map", json::object()},
              {"features", json::object()}};
  bool plain = false;
  for (const auto& one : of.endpoints) {
    all["endpoints"].push_back(endpoint_text(one));
    const auto protocol = in_capitals(one.protocol);
    all["listener_security_protocol_map"][in_capitals(one.listener)] = protocol;
    if (plain || protocol != "PLAINTEXT") continue;
    plain = true;
    all["host"] = one.host;
    all["port"] = one.port;
  }
  if (of.rack) all["rack"] = *of.rack;
  for (const auto& [name, range] : of.features) {
    all["features"][name] = {{"min_version", range.min_version}, {"max_version", range.max_version}};
  }
  return all;
}

/// Replaces invalid UTF-8 with U+FFFD instead of throwing.
std::string dump(const json& what) { return what.dump(-1, ' ', false, json::error_handler_t::replace); }

}  // namespace

std::string to_json(const broker_info& of) { return dump(broker_object(of)); }

result<broker_info> parse_broker(std::string_view text_of_all) {
  const auto all = json::parse(text_of_all, nullptr, false);
  if (!all.is_object()) return no_broker("the document is not a JSON object");
  broker_info found;
  const auto version = number(all, "version", 0);
  if (version < 1 || version > std::numeric_limits<std::int32_t>::max())
    return no_broker("version must be an integer of at least 1");
  found.version = static_cast<std::int32_t>(version);
  found.jmx_port = static_cast<std::int32_t>(number(all, "jmx_port", -1));
  found.timestamp = number_in(text(all, "timestamp"));
  if (const auto rack = text(all, "rack"); !rack.empty()) found.rack = rack;

  const auto endpoints = all.find("endpoints");
  if (version == 1 || endpoints == all.end()) {
    broker_endpoint only;
    only.host = text(all, "host");
    only.port = static_cast<std::int32_t>(number(all, "port", -1));
    if (only.host.empty() || only.port < 0) return no_broker("either endpoints, or host and port, must be present");
    found.endpoints.push_back(std::move(only));
  } else {
    if (!endpoints->is_array()) return no_broker("endpoints must be an array");
    const auto protocols = all.find("listener_security_protocol_map");
    for (const auto& one : *endpoints) {
      auto endpoint = one.is_string() ? parse_endpoint(one.get<std::string>()) : std::nullopt;
      if (!endpoint) return no_broker("an endpoint is not LISTENER://host:port");
      if (protocols != all.end() && protocols->is_object()) {
        if (auto named = text(*protocols, endpoint->listener.c_str()); !named.empty()) endpoint->protocol = named;
      }
      found.endpoints.push_back(*std::move(endpoint));
    }
  }
  if (const auto features = all.find("features"); features != all.end() && features->is_object()) {
    for (const auto& [name, range] : features->items()) {
      if (!range.is_object()) return no_broker("a feature has no version range");
      found.features[name] = {static_cast<std::int32_t>(number(range, "min_version", 0)),
                              static_cast<std::int32_t>(number(range, "max_version", 0))};
    }
  }
  return found;
}

namespace recipes {

// These checks follow Kafka's classes EndPoint, SecurityProtocol, Broker and SupportedVersionRange.
std::string unreadable_to_kafka(const broker_info& of) {
  constexpr std::array<std::string_view, 4> protocols{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
  // The characters that a host may contain, including those of IPv6 addresses.
  constexpr std::string_view of_hosts = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-%._:";
  std::set<std::string> listeners;
  for (const auto& one : of.endpoints) {
    const auto printable = [](char c) { return c >= ' ' && c <= '~'; };
    if (!std::all_of(one.listener.begin(), one.listener.end(), printable)) {
      return "listener: must contain only printable ASCII characters";
    }
    const auto listener = in_capitals(one.listener);
    const auto protocol = in_capitals(one.protocol);
    if (std::find(protocols.begin(), protocols.end(), protocol) == protocols.end()) {
      return fmt::format("protocol of {}: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", listener);
    }
    if (one.host.find_first_not_of(of_hosts) != std::string::npos) {
      return fmt::format("host of {}: must be a host name or an IP address (IPv6 without brackets)", listener);
    }
    if (!listeners.insert(listener).second)
      return fmt::format("endpoints: more than one listener is named {}", listener);
  }
  for (const auto& [name, range] : of.features) {
    if (range.min_version < 0 || range.max_version < range.min_version ||
        range.max_version > std::numeric_limits<std::int16_t>::max()) {
      return fmt::format(
          "feature {}: versions must be between 0 and 32767, and min_version must not exceed max_version", name);
    }
  }
  return {};
}

std::string to_json(const broker_info& broker, const incarnation& of) {
  auto all = broker_object(broker);
  all["zkrecipes"] = {{"boot_id", of.boot_id},
                      {"host", of.host},
                      {"pid_namespace", of.pid_namespace},
                      {"pid", of.pid},
                      {"start_time", of.start_time},
                      {"session_timeout_ms", of.session_timeout.count()}};
  return dump(all);
}

std::string with_defaults(std::string data, const std::string& host, std::int64_t timestamp) {
  const auto broker = parse_broker(data);
  if (!broker) return data;
  const auto lacks_host = [](const broker_endpoint& one) { return names_no_host(one.host); };
  if (broker->timestamp != 0 && std::ranges::none_of(broker->endpoints, lacks_host)) return data;
  auto all = json::parse(data);  // It may have fields that broker_info lacks.
  if (broker->timestamp == 0) all["timestamp"] = std::to_string(timestamp);
  if (const auto top = all.find("host"); top != all.end() && top->is_string() && names_no_host(text(all, "host")))
    *top = host;
  for (std::size_t i = 0; i < broker->endpoints.size(); ++i) {
    auto one = broker->endpoints[i];
    if (!lacks_host(one)) continue;
    one.host = host;
    all["endpoints"][i] = endpoint_text(one);
  }
  return dump(all);
}

std::string with_incarnation(std::string data, const incarnation& of) {
  const auto broker = parse_broker(data);
  if (!broker || parse_incarnation(data)) return data;
  return data.insert(data.rfind('}'), ",\"zkrecipes\":" + dump(json::parse(to_json(*broker, of)).at("zkrecipes")));
}

std::optional<incarnation> parse_incarnation(std::string_view text_of_all) {
  const auto all = json::parse(text_of_all, nullptr, false);
  if (!all.is_object()) return std::nullopt;
  const auto found = all.find("zkrecipes");
  if (found == all.end() || !found->is_object()) return std::nullopt;
  return incarnation{
      text(*found, "boot_id"),         text(*found, "host"),
      text(*found, "pid_namespace"),   number(*found, "pid", 0),
      number(*found, "start_time", 0), std::chrono::milliseconds(number(*found, "session_timeout_ms", 0))};
}

}  // namespace recipes
}  // namespace zkr

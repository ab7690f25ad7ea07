#include "core/servers/published_config.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "core/ascii.hpp"

namespace zkr::detail {
namespace {

/// Removes the text up to the first `separator` from `text`, and returns it without the separator.
std::string_view next_part(std::string_view& text, char separator) {
  return trim(take_until(text, separator), " \t\r");
}

/// Parses the start of "HOST:PORT..." or "[IPV6]:PORT...", or a single port.
std::optional<host_and_port> published_address(std::string_view text) {
  if (const auto port = parse_number<std::uint16_t>(text)) return host_and_port{"0.0.0.0", *port};
  std::string_view host;
  if (text.starts_with('[')) {
    host = next_part(text, ']').substr(1);
    next_part(text, ':');
  } else {
    host = next_part(text, ':');
  }
  const auto port = parse_number<std::uint16_t>(next_part(text, ':'));
  if (host.empty() || !port) return std::nullopt;
  return host_and_port{std::string(host), *port};
}

std::optional<published_server> published_server_in(std::int64_t id, std::string_view value) {
  auto addresses = next_part(value, ';');
  const auto client = next_part(value, ';');  // ClickHouse Keeper has the role here.
  const bool votes = !ascii_lower(addresses).ends_with(":observer") && client != "learner";
  auto first = next_part(addresses, '|');
  auto quorum = published_address(first);
  if (!quorum) return std::nullopt;
  published_server server{id, *std::move(quorum), votes, published_address(client)};
  // Read a TLS address only if `client` was an address or empty. In these two fields, ClickHouse Keeper has a role and a priority.
  if (server.client || client.empty()) server.tls_client = published_address(next_part(value, ';'));
  for (auto* const one : {&server.client, &server.tls_client}) {
    if (*one && (*one)->is_wildcard()) (*one)->host = server.quorum.host;
  }
  if (first.starts_with('[')) next_part(first, ']');
  next_part(first, ':');
  next_part(first, ':');
  server.election_port = parse_number<std::uint16_t>(next_part(first, ':')).value_or(0);
  return server;
}

}  // namespace

bool host_and_port::is_wildcard() const { return host.find_first_not_of("0.:") == std::string::npos; }

const published_server* published_config::find(std::int64_t id) const {
  const auto found = std::find_if(servers.begin(), servers.end(), [id](const auto& one) { return one.id == id; });
  return found == servers.end() ? nullptr : &*found;
}

published_config read_published_config(std::string_view text) {
  constexpr std::string_view prefix = "server.";
  published_config config;
  std::map<std::int64_t, published_server> by_id;
  while (!text.empty()) {
    auto value = next_part(text, '\n');
    const auto name = next_part(value, '=');
    if (name == "version") config.version = parse_number<std::uint64_t>(value, 16).value_or(0);
    if (name.starts_with("group.")) config.weighted = true;
    const auto id = name.starts_with(prefix) ? parse_number<std::int64_t>(name.substr(prefix.size())) : std::nullopt;
    if (!id) continue;
    if (auto server = published_server_in(*id, value)) by_id.insert_or_assign(*id, *std::move(server));
  }
  for (auto& [id, server] : by_id) config.servers.push_back(std::move(server));
  return config;
}

}  // namespace zkr::detail

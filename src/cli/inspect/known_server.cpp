#include "cli/inspect/known_server.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "ensemble/host_lookup.hpp"

namespace zkr::cli {
namespace {

/// Returns the servers that a name resolves to.
std::vector<known_server> servers_of(const transport::server_name& named, const std::vector<std::string>& addresses) {
  const auto is_v6 = [](const std::string& one) { return one.find(':') != std::string::npos; };
  std::vector<std::string> v4;
  std::vector<std::string> v6;
  std::partition_copy(addresses.begin(), addresses.end(), std::back_inserter(v6), std::back_inserter(v4), is_v6);
  if (v4.size() < 2 && v6.size() < 2) return {{.name = shown_name(named), .port = named.port, .addresses = addresses}};
  std::vector<known_server> servers;
  for (const auto& one : v6.size() > v4.size() ? v6 : v4) {
    servers.push_back({.name = shown_name({one, named.port}), .port = named.port, .addresses = {one}});
  }
  return servers;
}

}  // namespace

void known_server::prefer_address_of(const four_letter_reply& reply) {
  if (!reply.accepted || reply.address == 0) return;
  std::rotate(addresses.begin(), addresses.begin() + static_cast<std::ptrdiff_t>(reply.address), addresses.end());
  has_dead_address = true;
}

std::string shown_name(const transport::server_name& server) {
  const bool v6 = server.host.find(':') != std::string::npos;
  return v6 ? fmt::format("[{}]:{}", server.host, server.port) : fmt::format("{}:{}", server.host, server.port);
}

std::vector<known_server> find_servers(const connection_settings& with,
                                       const std::vector<transport::server_name>& named, time_point until) {
  const auto began = boot_clock::now();
  std::vector<testing::host_lookup> lookups;
  lookups.reserve(named.size());
  for (const auto& one : named) lookups.emplace_back(one.host);
  const auto tls = with.tls ? std::make_shared<testing::query_tls>(*with.tls) : nullptr;
  std::vector<known_server> found;
  for (std::size_t i = 0; i < named.size(); ++i) {
    const auto resolved = lookups[i].get(until);
    auto servers = servers_of(named[i], resolved.addresses);
    for (auto& one : servers) {
      one.problem = resolved.problem;
      one.entry = i;
      one.host = named[i].host;
      one.tls = tls;
      one.lookup_time = boot_clock::now() - began;
      found.push_back(std::move(one));
    }
  }
  return found;
}

std::vector<std::vector<four_letter_reply>> query_servers(const std::vector<known_server>& servers,
                                                          const std::vector<std::string_view>& commands,
                                                          time_point until) {
  std::vector<four_letter_query> queries;
  queries.reserve(servers.size());
  for (const auto& one : servers) queries.emplace_back(one.target(), commands, until);
  testing::run_queries(queries);
  std::vector<std::vector<four_letter_reply>> replies;
  replies.reserve(queries.size());
  for (const auto& one : queries) replies.push_back(one.replies());
  return replies;
}

result<std::vector<transport::server_name>> servers_in(std::string_view hosts) {
  return transport::parse_hosts(hosts.substr(0, hosts.find('/')));
}

}  // namespace zkr::cli

#include "client/session/followed_servers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "transport/addresses/reachability.hpp"
#include "transport/resolver.hpp"

namespace zkr::detail {
namespace {

using address_list = std::vector<transport::server_address>;

constexpr std::chrono::milliseconds longest_probe{2000};

struct listed_server {
  std::string entry;
  address_list addresses = {};
  std::string problem = {};
};

bool shares_an_address(const address_list& some, const address_list& others) {
  return std::find_first_of(some.begin(), some.end(), others.begin(), others.end()) != some.end();
}

address_list addresses_of(std::string_view hosts) {
  const auto names = transport::parse_hosts(hosts);
  if (!names) return {};
  auto found = transport::resolve(*names, {});
  return found ? std::move(found->addresses) : address_list();
}

listed_server examine_listed(std::string_view entry, const address_list& known) {
  listed_server server{.entry = std::string(entry)};
  const auto name = transport::parse_hosts(entry);
  if (name && transport::is_wildcard_address(name->front().host)) {
    server.problem = "a wildcard address does not say where the server is";
    return server;
  }
  server.addresses = addresses_of(entry);
  if (server.addresses.empty()) {
    server.problem = "the host name cannot be resolved";
    return server;
  }
  // A remote server's loopback address leads to the client's own host, where a different ensemble may be running.
  const auto is_local = [](const transport::server_address& one) {
    return transport::is_loopback_address(one.ip) || transport::is_wildcard_address(one.ip);
  };
  const bool servers_are_local = !known.empty() && std::all_of(known.begin(), known.end(), is_local);
  if (!servers_are_local && !shares_an_address(server.addresses, known) &&
      std::any_of(server.addresses.begin(), server.addresses.end(), is_local)) {
    server.addresses.clear();
    server.problem = "this is a loopback address, but the ensemble runs on other hosts";
  }
  return server;
}

}  // namespace

followed_servers choose_followed_servers(std::string_view current, std::string_view listed, bool may_remove) {
  const auto known = addresses_of(current);
  std::vector<listed_server> servers;
  address_list candidates;
  for (auto rest = listed; !rest.empty();) {
    const auto entry = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(entry.size() + 1, rest.size()));
    const auto& addresses = servers.emplace_back(examine_listed(entry, known)).addresses;
    candidates.insert(candidates.end(), addresses.begin(), addresses.end());
  }
  const auto is_usable = [](const listed_server& one) { return one.problem.empty(); };
  // Change the list only if the set of addresses differs. Otherwise keep the user's host names, from which Kerberos
  // derives the servers' principals.
  const bool adds = !std::all_of(candidates.begin(), candidates.end(),
                                 [&](const auto& one) { return shares_an_address({one}, known); });
  const bool removes =
      may_remove && std::all_of(servers.begin(), servers.end(), is_usable) &&
      !std::all_of(known.begin(), known.end(), [&](const auto& one) { return shares_an_address({one}, candidates); });
  followed_servers chosen{.hosts = std::string(current), .problems = {}};
  if (adds || removes) {
    const auto reached = transport::reachable_among(candidates, longest_probe);
    for (auto& one : servers) {
      if (!is_usable(one)) continue;
      if (!shares_an_address(one.addresses, reached)) {
        one.problem = "the address does not accept connections from this host";
      } else if (!shares_an_address(one.addresses, known)) {
        chosen.hosts += "," + one.entry;
      }
    }
    if (may_remove && std::all_of(servers.begin(), servers.end(), is_usable)) chosen.hosts = listed;
  }
  for (const auto& one : servers) {
    if (!is_usable(one)) chosen.problems.push_back(one.entry + ": " + one.problem);
  }
  return chosen;
}

}  // namespace zkr::detail

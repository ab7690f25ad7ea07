#include "cli/inspect/known_server.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <iterator>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

namespace zkr::cli {
namespace {

/// The servers behind a name.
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

struct background_lookup::shared {
  std::mutex mutex;
  std::condition_variable changed;
  std::optional<result<std::vector<std::string>>> addresses;  // guarded by mutex
};

background_lookup::background_lookup(std::string host) : found_(std::make_shared<shared>()) {
  std::thread([found = found_, host = std::move(host)] {
    auto addresses = transport::look_up(host);
    const std::scoped_lock lock(found->mutex);
    found->addresses.emplace(std::move(addresses));
    found->changed.notify_all();
  }).detach();
}

std::optional<result<std::vector<std::string>>> background_lookup::get(time_point until) const {
  std::unique_lock lock(found_->mutex);
  const auto left = std::clamp(until - boot_clock::now(), duration::zero(), duration(std::chrono::hours(1)));
  found_->changed.wait_for(lock, left, [this] { return found_->addresses.has_value(); });
  return found_->addresses;
}

std::string shown_name(const transport::server_name& server) {
  const bool v6 = server.host.find(':') != std::string::npos;
  return v6 ? fmt::format("[{}]:{}", server.host, server.port) : fmt::format("{}:{}", server.host, server.port);
}

std::vector<known_server> find_servers(const connection_settings& with,
                                       const std::vector<transport::server_name>& named, time_point until) {
  std::vector<std::optional<background_lookup>> lookups(named.size());
  for (std::size_t i = 0; i < named.size(); ++i) {
    if (needs_lookup(named[i])) lookups[i].emplace(named[i].host);
  }
  const auto tls = with.tls ? std::make_shared<testing::query_tls>(*with.tls) : nullptr;
  std::vector<known_server> found;
  for (std::size_t i = 0; i < named.size(); ++i) {
    std::vector<known_server> servers;
    if (!lookups[i]) {
      servers = servers_of(named[i], {named[i].host});
    } else if (const auto addresses = lookups[i]->get(until); addresses && *addresses) {
      servers = servers_of(named[i], **addresses);
    } else {
      auto why = addresses ? addresses->error().detail() : std::string("timed out while resolving the host name");
      if (why.starts_with(named[i].host + ": ")) why.erase(0, named[i].host.size() + 2);
      servers.push_back({.name = shown_name(named[i]), .port = named[i].port, .problem = std::move(why)});
    }
    for (auto& one : servers) {
      one.entry = i;
      one.host = named[i].host;
      one.tls = tls;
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

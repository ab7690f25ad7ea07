#include "transport/resolver.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>

#include "core/ascii.hpp"
#include "core/per_process.hpp"
#include "core/platform/name_server.hpp"

namespace zkr::transport {
namespace {

bool is_ipv6(std::string_view text) {
  in6_addr ignored{};
  return inet_pton(AF_INET6, std::string(text.substr(0, text.find('%'))).c_str(), &ignored) == 1;
}

/// Returns how many characters of an invalid entry an error message may quote. The quote ends after the host and a numeric
/// port, because any other text could be a password.
std::size_t quotable_length(std::string_view entry) {
  if (is_ipv6(entry)) return entry.size();
  const auto address_end = entry.starts_with('[') ? entry.find_first_not_of("0123456789abcdefABCDEF:.", 1) : 0;
  const auto end = entry.find_first_of(":=?&", address_end);
  if (end == std::string_view::npos) return entry.size();
  const bool is_port = entry[end] == ':' && entry.find_first_not_of("0123456789", end + 1) == std::string_view::npos;
  return is_port ? entry.size() : end + 1;
}

error bad_entry(std::string_view entry, std::string_view why) {
  std::string quoted(entry.substr(0, quotable_length(entry)));
  if (quoted.size() < entry.size()) quoted += "...";
  std::replace_if(
      quoted.begin(), quoted.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return error(errc::invalid_argument, "connect", {},
               std::string("host list: \"").append(quoted).append("\": ").append(why));
}

bool is_name(std::string_view text) noexcept {
  // These are the characters of host names and IPv4 addresses. Many container networks use underscores in names.
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_';
  });
}

result<server_name> parse_entry(std::string_view entry) {
  if (entry.empty()) return bad_entry(entry, "an entry is empty");
  server_name server;
  std::string_view rest;
  if (entry.front() == '[') {
    const auto end = entry.find(']');
    if (end == std::string_view::npos) return bad_entry(entry, "']' is missing");
    server.host = entry.substr(1, end - 1);
    if (!is_ipv6(server.host)) return bad_entry(entry, "not an IPv6 address");
    rest = entry.substr(end + 1);
    if (!rest.empty() && rest.front() != ':') return bad_entry(entry, "only ':' and a port may follow ']'");
  } else {
    const auto colon = entry.find(':');
    server.host = entry.substr(0, colon);
    rest = colon == std::string_view::npos ? std::string_view() : entry.substr(colon);
    if (rest.find(':', 1) != std::string_view::npos) {
      return bad_entry(entry, "more than one ':'; put an IPv6 address in brackets");
    }
    if (!is_name(server.host)) return bad_entry(entry, "not a host name or address");
  }
  if (rest.empty()) return server;
  rest.remove_prefix(1);
  if (!detail::parse_into(rest, server.port) || server.port == 0) {
    return bad_entry(entry, "the port is not a number from 1 to 65535");
  }
  return server;
}

/// The canonical name under which this process has last found each host. It includes the search domain, if one was used.
class canonical_names {
 public:
  [[nodiscard]] static canonical_names& of_process() {
    static detail::per_process<canonical_names> all;
    return all.get();
  }
  void remember(const std::string& host, std::string name) {
    if (name.empty() || !needs_lookup({name})) return;
    if (!name.ends_with('.')) name += '.';
    const std::scoped_lock lock(mutex_);
    by_host_[host] = std::move(name);
  }
  /// The result has a final dot, which disables the search domains.
  [[nodiscard]] std::optional<std::string> find(const std::string& host) {
    const std::scoped_lock lock(mutex_);
    const auto found = by_host_.find(host);
    return found == by_host_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  std::mutex mutex_;
  std::map<std::string, std::string> by_host_;
};

struct resolver_answer {
  int failure = 0;  ///< A code of getaddrinfo(). It is EAI_AGAIN also for an outage that the C library hides.
  std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> found{nullptr, &freeaddrinfo};
};

bool means_unknown_name(int failure) noexcept { return failure == EAI_NONAME || failure == EAI_NODATA; }

resolver_answer ask_resolver(const std::string& host) {
  addrinfo hints{};
  // Asks for IPv4 and IPv6, whatever addresses this machine has. An unreachable address costs only one attempt.
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_CANONNAME;  // It costs no query.
  addrinfo* raw = nullptr;
  resolver_answer answer;
  answer.failure = getaddrinfo(host.c_str(), nullptr, &hints, &raw);
  if (answer.failure == 0) answer.found.reset(raw);
  if (means_unknown_name(answer.failure) && platform::dns_has_failed(host)) answer.failure = EAI_AGAIN;
  return answer;
}

/// Whether the host's last known fully qualified name has been deleted from DNS. If one of the DNS search domains always
/// fails, a lookup of the deleted short name looks like a DNS outage. Without this check, the client would then keep the old
/// address, which another ensemble may inherit.
bool was_deleted(const std::string& host) {
  const auto name = canonical_names::of_process().find(host);
  return name && means_unknown_name(ask_resolver(*name).failure);
}

}  // namespace

bool is_listed(const std::vector<server_address>& all, const server_address& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

bool may_be_same_server(const server_address& a, const server_address& b) {
  return a == b || (a.name == b.name && a.port == b.port && !is_same_family(a, b));
}

bool is_same_family(const server_address& a, const server_address& b) { return is_ipv6(a.ip) == is_ipv6(b.ip); }

std::size_t count_servers(const std::vector<server_address>& addresses) {
  std::map<std::string, std::array<std::size_t, 2>> by_family;
  for (const auto& one : addresses) ++by_family[host_and_port(one.name, one.port)][is_ipv6(one.ip) ? 1 : 0];
  std::size_t count = 0;
  for (const auto& entry : by_family) count += std::max(entry.second[0], entry.second[1]);
  return count;
}

std::vector<server_address> addresses_of(const std::vector<server_name>& servers, std::vector<server_address> known) {
  std::erase_if(known, [&](const server_address& one) {
    return one.withdrawn || std::find(servers.begin(), servers.end(), server_name{one.name, one.port}) == servers.end();
  });
  return known;
}

result<std::vector<server_name>> parse_hosts(std::string_view hosts) {
  if (hosts.find('@') != std::string_view::npos)
    return error(errc::invalid_argument, "connect", {}, "host list: must not contain a user or password");
  std::vector<server_name> servers;
  for (std::size_t start = 0; start <= hosts.size();) {
    const auto comma = std::min(hosts.find(',', start), hosts.size());
    auto server = parse_entry(detail::trim(hosts.substr(start, comma - start), " \t"));
    if (!server) return std::move(server).error();
    servers.push_back(*std::move(server));
    start = comma + 1;
  }
  return servers;
}

std::string host_and_port(const std::string& host, std::uint16_t port) {
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + std::to_string(port);
}

bool needs_lookup(const server_name& server) {
  in_addr ignored{};
  return !is_ipv6(server.host) && inet_pton(AF_INET, server.host.c_str(), &ignored) != 1;
}

result<std::vector<std::string>> look_up(const std::string& host) {
  auto [failed, found] = ask_resolver(host);
  if (failed != 0) {
    if (failed == EAI_AGAIN && was_deleted(host)) failed = EAI_NONAME;
    const bool is_temporary = failed == EAI_AGAIN || failed == EAI_SYSTEM || failed == EAI_MEMORY;
    return error(is_temporary ? errc::io_error : errc::resolve_failed, "connect", {},
                 host + ": " + gai_strerror(failed));
  }
  if (found->ai_canonname != nullptr) canonical_names::of_process().remember(host, found->ai_canonname);
  std::vector<std::string> ips;
  for (const auto* one = found.get(); one != nullptr; one = one->ai_next) {
    if (one->ai_family != AF_INET && one->ai_family != AF_INET6) continue;
    char text[NI_MAXHOST];
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) == 0) {
      ips.emplace_back(text);
    }
  }
  if (ips.empty()) return error(errc::resolve_failed, "connect", {}, host + ": the host has no IP address");
  return ips;
}

void shuffle(std::vector<server_address>& addresses) {
  std::random_device seed;
  std::shuffle(addresses.begin(), addresses.end(), std::mt19937(seed()));
}

result<resolved_servers> resolve(const std::vector<server_name>& servers, const resolver& how,
                                 const std::vector<server_address>& known) {
  resolved_servers all;
  const auto add = [&](const server_address& one) {
    if (!is_listed(all.addresses, one)) all.addresses.push_back(one);
  };
  for (const auto& server : servers) {
    auto ips = how.find(server.host);
    if (ips) {
      for (auto& ip : *ips) add({std::move(ip), server.port, server.host});
      continue;
    }
    all.problems.push_back(ips.error().detail().empty() ? server.host : ips.error().detail());
    if (ips.error().code() == errc::resolve_failed) continue;
    for (const auto& one : addresses_of({server}, known)) add(one);
  }
  if (all.addresses.empty()) {
    return error(errc::resolve_failed, "connect", {},
                 "none of the servers could be resolved: " +
                     (all.problems.empty() ? std::string("the server list is empty") : all.problems.front()));
  }
  how.arrange(all.addresses);
  return all;
}

std::vector<server_address> in_order_of(const std::vector<server_address>& before, std::vector<server_address> found) {
  const auto place = [&](const server_address& one) { return std::find(before.begin(), before.end(), one); };
  std::stable_sort(found.begin(), found.end(), [&](const auto& a, const auto& b) { return place(a) < place(b); });
  return found;
}

std::vector<server_address> preferring(const std::vector<server_address>& preferred,
                                       std::vector<server_address> found) {
  if (preferred.empty()) return found;
  found = in_order_of(preferred, std::move(found));
  const bool family = is_ipv6(preferred.front().ip);
  std::stable_partition(found.begin(), found.end(), [&](const auto& one) { return is_ipv6(one.ip) == family; });
  return found;
}

std::string connect_string(const std::vector<server_address>& addresses, std::size_t first) {
  const std::size_t count = addresses.size();
  std::string list;
  for (std::size_t i = 0; i < (count | 1U); ++i) {
    const auto& address = addresses[(first + i) % count];
    if (i > 0) list += ',';
    list.append(address.ip).append(":").append(std::to_string(address.port));
  }
  return list;
}

}  // namespace zkr::transport

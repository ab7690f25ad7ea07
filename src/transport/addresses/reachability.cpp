#include "transport/addresses/reachability.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <optional>

#include "core/descriptor.hpp"

namespace zkr::transport {
namespace {

using ip_bytes = std::array<unsigned char, 16>;
constexpr ip_bytes any_ipv4{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0, 0, 0, 0};
constexpr ip_bytes ipv6_loopback{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
constexpr std::size_t ipv4_offset = 12;

/// Parses an address. An IPv4 address is returned in its IPv4-mapped form.
std::optional<ip_bytes> parse_ip(const std::string& ip) {
  auto bytes = any_ipv4;
  if (inet_pton(AF_INET, ip.c_str(), &bytes[ipv4_offset]) == 1) return bytes;
  if (inet_pton(AF_INET6, ip.substr(0, ip.find('%')).c_str(), bytes.data()) == 1) return bytes;
  return std::nullopt;
}

detail::descriptor begin_connecting(const server_address& to) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* raw = nullptr;
  if (getaddrinfo(to.ip.c_str(), std::to_string(to.port).c_str(), &hints, &raw) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> found(raw, &freeaddrinfo);
  detail::descriptor made(::socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (made && ::connect(made.get(), found->ai_addr, found->ai_addrlen) != 0 && errno != EINPROGRESS) made.reset();
  return made;
}

}  // namespace

bool is_wildcard_address(const std::string& ip) {
  const auto bytes = parse_ip(ip);
  return bytes == any_ipv4 || bytes == ip_bytes{};
}

bool is_loopback_address(const std::string& ip) {
  const auto bytes = parse_ip(ip);
  if (!bytes) return false;
  const bool is_ipv4 = std::equal(any_ipv4.begin(), any_ipv4.begin() + ipv4_offset, bytes->begin());
  return is_ipv4 ? (*bytes)[ipv4_offset] == 127 : *bytes == ipv6_loopback;
}

std::vector<server_address> reachable_among(const std::vector<server_address>& addresses,
                                            std::chrono::milliseconds limit) {
  using clock = std::chrono::steady_clock;
  const auto deadline = clock::now() + limit;
  std::vector<detail::descriptor> sockets;
  sockets.reserve(addresses.size());
  for (const auto& one : addresses) sockets.push_back(begin_connecting(one));
  std::vector<server_address> reached;
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    if (!sockets[i]) continue;
    const auto left = std::max(std::chrono::ceil<std::chrono::milliseconds>(deadline - clock::now()), limit * 0);
    pollfd wanted{.fd = sockets[i].get(), .events = POLLOUT, .revents = 0};
    if (::poll(&wanted, 1, static_cast<int>(left.count())) == 1 && wanted.revents == POLLOUT) {
      reached.push_back(addresses[i]);
    }
    sockets[i].reset();
  }
  return reached;
}

}  // namespace zkr::transport

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/result.hpp"

// Turns "zk1:2181,zk2,[::1]:2181" into numeric addresses. libzookeeper never gets a host name. It would resolve the name
// repeatedly, and with an even number of addresses it would skip every other server after a disconnect (ZOOKEEPER-2466).
namespace zkr::transport {

inline constexpr std::uint16_t default_port = 2181;

/// A server as the user writes it.
struct server_name {
  std::string host;  ///< A name or a numeric address; IPv6 without its brackets.
  std::uint16_t port = default_port;

  friend bool operator==(const server_name&, const server_name&) = default;
};

/// A server's numeric address.
struct server_address {
  std::string ip;  ///< IPv6 without brackets, with its scope where it has one ("fe80::1%eth0").
  std::uint16_t port = default_port;
  /// The host as the user wrote it, which a certificate must match. If two names share the address, it is the first.
  std::string name = {};
  bool withdrawn = false;  ///< The name server has since said that the name does not exist.

  /// Whether they are the same server.
  friend bool operator==(const server_address& a, const server_address& b) { return a.ip == b.ip && a.port == b.port; }
};

[[nodiscard]] bool is_listed(const std::vector<server_address>& all, const server_address& one);
/// Whether the addresses are equal, or are an IPv4 and an IPv6 address of one name.
[[nodiscard]] bool may_be_same_server(const server_address& a, const server_address& b);
/// Whether both addresses are IPv4 addresses, or both are IPv6 addresses.
[[nodiscard]] bool is_same_family(const server_address& a, const server_address& b);
/// Counts an IPv4 and an IPv6 address of one name as one server.
[[nodiscard]] std::size_t count_servers(const std::vector<server_address>& addresses);
/// Returns the `known` addresses that belong to `servers` and have not been withdrawn.
[[nodiscard]] std::vector<server_address> addresses_of(const std::vector<server_name>& servers,
                                                       std::vector<server_address> known);

/// Splits a host list: "name", "name:port", "[IPv6]" or "[IPv6]:port", separated by commas; blanks around an entry are
/// ignored, nothing else is.
///
/// @par Errors  invalid_argument; the message quotes the entry and says what is wrong with it.
[[nodiscard]] result<std::vector<server_name>> parse_hosts(std::string_view hosts);

/// Formats a server as parse_hosts() reads it: "host:port", or "[IPv6]:port".
[[nodiscard]] std::string host_and_port(const std::string& host, std::uint16_t port);

/// The numeric addresses of a host, of all families. Blocks. The error is `resolve_failed` if the name does not exist, and
/// `io_error` if the failure may be temporary.
using lookup = std::function<result<std::vector<std::string>>(const std::string& host)>;
/// Resolves a host with getaddrinfo().
[[nodiscard]] result<std::vector<std::string>> look_up(const std::string& host);

/// A random order, so that clients spread over the servers.
void shuffle(std::vector<server_address>& addresses);

/// How names become an ordered list of addresses; replaced in tests.
struct resolver {
  lookup find = look_up;
  std::function<void(std::vector<server_address>&)> arrange = shuffle;
};

struct resolved_servers {
  std::vector<server_address> addresses;  ///< Not empty, without duplicates, ordered by the resolver.
  std::vector<std::string> problems;      ///< A line for each host that has no address at present.
};

/// Looks up all hosts. Blocks as long as the lookups do. After a temporary failure, a host keeps its `known` addresses.
///
/// @par Errors  resolve_failed if no host has an address; the message names the first host and the reason.
[[nodiscard]] result<resolved_servers> resolve(const std::vector<server_name>& servers, const resolver& how,
                                               const std::vector<server_address>& known = {});

/// Sorts `found` into the order of `before`, with new addresses last, so that a round over the list can continue.
[[nodiscard]] std::vector<server_address> in_order_of(const std::vector<server_address>& before,
                                                      std::vector<server_address> found);

/// Like in_order_of(), but all addresses of the family (IPv4 or IPv6) of the first `preferred` address come first.
[[nodiscard]] std::vector<server_address> preferring(const std::vector<server_address>& preferred,
                                                     std::vector<server_address> found);

/// Whether a host is a name, whose addresses may change.
[[nodiscard]] bool needs_lookup(const server_name& server);

/// Returns the list in libzookeeper's notation ("10.0.0.1:2181,::1:2181", without brackets), starting at the index
/// `first` (modulo the length). A list of even length gets one entry repeated, because the library advances by two
/// after a disconnect, and would never reach the other half (ZOOKEEPER-2466).
[[nodiscard]] std::string connect_string(const std::vector<server_address>& addresses, std::size_t first);

}  // namespace zkr::transport

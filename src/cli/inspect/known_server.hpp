#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/connection.hpp"
#include "ensemble/four_letter_query.hpp"
#include "transport/resolver.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::cli {

using testing::four_letter_query;
using testing::four_letter_reply;

/// A server to query.
struct known_server {
  std::string name;  ///< The name for output, such as "zk1:2181".
  std::uint16_t port = transport::default_port;
  std::vector<std::string> addresses = {};  ///< Numeric; to be tried in this order.
  std::string problem = {};                 ///< Why `addresses` is empty.
  std::size_t entry = 0;                    ///< The index of its name in the server list.
  std::string host = {};  ///< The name or address in the server list. The server's certificate must match it.
  std::shared_ptr<testing::query_tls> tls = nullptr;  ///< Set if the client connects with TLS.
  duration lookup_time = {};      ///< How long find_servers() waited for this name and those before it.
  bool has_dead_address = false;  ///< One of the addresses has not accepted a connection, but a later one has.

  [[nodiscard]] testing::query_target target() const { return {addresses, port, problem, host, tls}; }
  /// Moves the address that accepted the query to the front of `addresses`, so that later queries try it first.
  void prefer_address_of(const four_letter_reply& reply);
};

/// How long to wait for the servers if `--timeout` is not given.
inline constexpr duration default_query_timeout = std::chrono::seconds(2);

[[nodiscard]] std::string shown_name(const transport::server_name& server);

/// Resolves all names in parallel. A name with several addresses of one family, such as that of a headless service in
/// Kubernetes, yields one server for each address. The servers are later queried with the TLS settings in `with`.
///
/// @par Blocking  Returns by `until`, however long a lookup takes. A slow lookup uses up this deadline, so give the
///                queries that follow a new one.
[[nodiscard]] std::vector<known_server> find_servers(const connection_settings& with,
                                                     const std::vector<transport::server_name>& named,
                                                     time_point until);

/// Sends the same four-letter commands to all servers at once. Returns, for each server, its reply to each command.
[[nodiscard]] std::vector<std::vector<four_letter_reply>> query_servers(const std::vector<known_server>& servers,
                                                                        const std::vector<std::string_view>& commands,
                                                                        time_point until);

/// Parses a server list such as "zk1,zk2:2182/chroot", and ignores its chroot.
///
/// @par Errors  invalid_argument: the message quotes the entry and says what is wrong with it.
[[nodiscard]] result<std::vector<transport::server_name>> servers_in(std::string_view hosts);

}  // namespace zkr::cli

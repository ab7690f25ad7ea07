#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/inspect/known_server.hpp"
#include "zkrecipes/testing/apache_ensemble.hpp"

// Parsers for the replies to four-letter commands. A reply can contain anything, so a value that does not parse stays unset.
namespace zkr::cli {

/// Parses a session ID such as "0x1f". Servers print it unsigned, so an ID with the top bit set becomes negative.
[[nodiscard]] std::optional<std::int64_t> hex_in(std::string_view text);

/// The reply to srvr.
struct server_state {
  testing::member_status status;  ///< Its `problem` is also set if the role is unknown.
  bool located = true;            ///< Its host name was resolved.
  bool silent = false;            ///< It accepts connections but does not reply.
  bool complete = false;          ///< The reply has a version, a zxid, and the numbers of znodes and waiting requests.
  duration took{};                ///< How long the reply took.
  std::optional<double> average_ms;  ///< Latency of all requests since the start.
  std::optional<std::int64_t> longest_ms;
  std::optional<std::int64_t> received;  ///< Requests since startup. Apache includes four-letter commands.
  std::optional<std::int64_t> outstanding;
  std::optional<wire::certificate_expiry> server_certificate;
  std::optional<wire::certificate_expiry> client_certificate;

  [[nodiscard]] bool serves() const noexcept;
};
[[nodiscard]] server_state read_state(const known_server& server, const four_letter_reply& srvr);

/// Lines with a name, the separator `between` and a value, such as "zk_version<tab>3.8.0" or "tickTime=2000".
using named_values = std::map<std::string, std::string, std::less<>>;
[[nodiscard]] named_values read_values(std::string_view text, char between);
/// Returns the value of `name` if it is a number.
[[nodiscard]] std::optional<double> value_of(const named_values& values, std::string_view name);

/// A line of cons: a client's connection.
struct client_connection {
  std::string client;  ///< "10.0.0.7:41234"
  std::int64_t session = 0;
  std::optional<std::int64_t> timeout_ms;
  std::optional<std::int64_t> since_ms;      ///< When it was opened, by the server's clock: ms since 1970.
  std::optional<std::int64_t> last_seen_ms;  ///< Unset for Apache, which reports it on a monotonic clock.
  std::int64_t received = 0;                 ///< Requests, pings included.
  std::string last_operation;                ///< "GETD", "PING"
  double average_ms = 0;
};
/// Parses the reply to cons. Leaves out connections without a session, such as that of the query itself.
[[nodiscard]] std::vector<client_connection> read_connections(std::string_view cons);
/// Returns why a reply to cons does not show the connections of `server`, or an empty string if it does.
[[nodiscard]] std::string connections_problem(const server_state& server, const four_letter_reply& cons);

/// The reply to dump, which covers the whole ensemble except for the local sessions of other servers.
struct known_sessions {
  struct session {
    bool alive = false;                      ///< If false, it is listed only as an owner of znodes.
    std::optional<std::int64_t> timeout_ms;  ///< Only followers report it.
    std::string expires;  ///< When it expires if its client stays silent. Only the leader reports it.
    std::size_t ephemerals = 0;
  };
  std::map<std::int64_t, session> by_id;
  bool understood = false;  ///< If false, the reply has an unknown format, and `by_id` proves nothing.
};
[[nodiscard]] known_sessions read_sessions(std::string_view dump);

}  // namespace zkr::cli

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The membership that a server publishes in /zookeeper/config, and in its reply to the four-letter command conf.
namespace zkr::detail {

struct host_and_port {
  std::string host;  ///< An IPv6 address has no brackets.
  std::uint16_t port = 0;

  /// Whether the host stands for all addresses of a machine, as 0.0.0.0 does.
  [[nodiscard]] bool is_wildcard() const;
  bool operator==(const host_and_port&) const = default;
};

/// A line such as `server.2=zk2:2888:3888:participant;0.0.0.0:2181`.
struct published_server {
  std::int64_t id = 0;
  host_and_port quorum;  ///< The first address on which the other servers reach it.
  bool votes = true;
  /// The plaintext client address, with a wildcard replaced by the host of `quorum`. Without dynamic reconfiguration, a
  /// server usually publishes only its own.
  std::optional<host_and_port> client = std::nullopt;
  std::uint16_t election_port = 0;  ///< On the host of `quorum`. It is 0 if the line has none.
  /// Like `client`, for TLS. Releases after 3.9 publish it after a second semicolon.
  std::optional<host_and_port> tls_client = std::nullopt;
};

struct published_config {
  std::vector<published_server> servers;  ///< Ordered by ID. Empty for a standalone server.
  std::uint64_t version = 0;              ///< The zxid of the last reconfiguration.
  bool weighted = false;                  ///< It has `group.N` lines, so a quorum is not a simple majority.

  /// Returns null if there is no server with this ID.
  [[nodiscard]] const published_server* find(std::int64_t id) const;
};

/// Accepts any text, and skips the lines that it does not understand. It also reads ClickHouse Keeper's /keeper/config.
[[nodiscard]] published_config read_published_config(std::string_view text);

}  // namespace zkr::detail

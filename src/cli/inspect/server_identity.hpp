#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/inspect/four_letter_replies.hpp"
#include "core/servers/published_config.hpp"

namespace zkr::cli {

/// What a server reports about itself and about the membership of its ensemble.
struct server_identity {
  std::optional<std::int64_t> id;   ///< Its server ID (myid).
  detail::published_config config;  ///< Lists no servers if none are published, or if `problem` is set.
  std::string problem;              ///< Why the membership could not be read.
  bool stalled = false;             ///< Opening a session timed out. That step needs a quorum.
  bool is_from_znode = false;       ///< `config` was read from a znode, not with conf.
};

/// Parses the reply to conf.
[[nodiscard]] server_identity identity_in(std::string_view conf);

/// Asks all servers at once with conf. If that does not return the membership, as with the default whitelist, opens a
/// session with the client's credentials and reads /zookeeper/config. Each of the two steps takes at most `timeout`.
[[nodiscard]] std::vector<server_identity> identify_servers(const connection_settings& with,
                                                            const std::vector<known_server>& servers, duration timeout);

/// Returns the value for client_options::hosts that connects to `server`. TLS and Kerberos need the host name. If that name
/// resolves to several servers, the client may therefore connect to another of them.
[[nodiscard]] std::string session_address(const connection_settings& with, const known_server& server);

/// Shortens the handshake timeout, so that the client can try `count` dead addresses and a live one within `timeout`. Only TLS
/// and Kerberos need this. With those, the client gets host names, and tries their addresses in any order.
void allow_for_dead_addresses(client_options& options, std::size_t count, duration timeout);

/// The options for a short session with `server`, without the chroot.
[[nodiscard]] client_options probe_options(const connection_settings& with, const known_server& server,
                                           duration timeout);

/// Opens a session with probe_options().
///
/// @par Errors  those of `client::connect`; unimplemented if the port answers only four-letter commands.
[[nodiscard]] result<client> open_probe_session(const connection_settings& with, const known_server& server,
                                                duration timeout);

}  // namespace zkr::cli

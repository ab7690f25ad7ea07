#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace zkr::detail {

/// The server list that a client should use, given what the ensemble's configuration lists.
struct followed_servers {
  std::string hosts;                  ///< The new list. It equals the current one if nothing is to change.
  std::vector<std::string> problems;  ///< One line for each listed server that this host cannot use.
};

/// Combines a client's `current` server list with the one that a server has `listed`.
///
/// A configuration names servers as they see themselves or each other. From the client's host, such an address may be
/// meaningless (0.0.0.0, localhost, a name or an address inside a container network). The client therefore uses only
/// the listed servers that accept a connection. It drops its current servers only if `may_remove` is set and every
/// listed server is usable, because a current address may be its only way to a listed server.
///
/// The function blocks while it resolves names and connects.
[[nodiscard]] followed_servers choose_followed_servers(std::string_view current, std::string_view listed,
                                                       bool may_remove);

}  // namespace zkr::detail

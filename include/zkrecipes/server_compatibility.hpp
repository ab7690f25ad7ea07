#pragma once

/// @file
/// The server profiles: which ZooKeeper-compatible server the bundled server or a simulation imitates.
///
/// See docs/reference/compatibility.md.

#include <array>
#include <optional>
#include <string_view>

#include "zkrecipes/language_check.hpp"

namespace zkr {

/// Selects the server whose behavior on the wire is imitated. Use it to test your program against servers that lack
/// requests or handle watches differently. docs/reference/compatibility.md lists the differences.
enum class server_compatibility {
  /// `3.8`: Apache ZooKeeper 3.8.0, except that a standard and a persistent watch can share a path.
  apache_3_8,
  apache_3_9,    ///< `3.9`: Apache ZooKeeper 3.9.2 and later.
  apache_3_5,    ///< `3.5`: Apache ZooKeeper 3.5, which has neither `addWatch` nor `multiRead`.
  apache_3_8_4,  ///< `3.8.4`: one watch mode per path and connection, and `exists` needs the READ permission.
  /// `optimized-watches`: Apache ZooKeeper 3.8.0 with `WatchManagerOptimized`, which rejects `addWatch`.
  optimized_watches,
  keeper,       ///< `keeper`: ClickHouse Keeper 26.8, without container and TTL znodes.
  keeper_26_1,  ///< `keeper-26.1`: ClickHouse Keeper 26.1, whose reply to `addWatch` has no body.
  keeper_25,    ///< `keeper-25`: ClickHouse Keeper 25.8, which has neither `create2` nor `addWatch`.
};

/// All server profiles.
inline constexpr std::array server_compatibilities = {
    server_compatibility::apache_3_5,        server_compatibility::apache_3_8,
    server_compatibility::apache_3_8_4,      server_compatibility::apache_3_9,
    server_compatibility::optimized_watches, server_compatibility::keeper_25,
    server_compatibility::keeper_26_1,       server_compatibility::keeper};

/// Returns the name of a profile, as `zkr server --compat` accepts it.
[[nodiscard]] std::string_view to_string(server_compatibility profile) noexcept;
/// Returns the profile with the given name, or `std::nullopt` if there is none.
[[nodiscard]] std::optional<server_compatibility> parse_server_compatibility(std::string_view name) noexcept;

}  // namespace zkr

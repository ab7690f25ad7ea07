#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cli/common/connection.hpp"

namespace zkr::cli {

/// A znode on some ensemble: `PATH` on the servers of --servers, or `HOSTS/PATH` on other servers.
struct location {
  std::string servers;  ///< Empty for the servers of --servers.
  std::string path;
};

/// @par Errors  invalid_argument: its detail says what is wrong with the text.
[[nodiscard]] result<location> parse_location(const std::string& text);

/// Whether the location names no server other than those of --servers.
[[nodiscard]] bool is_on_servers(const location& which, const connection_settings& global);

/// A znode and a client that is connected to its servers.
struct tree_end {
  client with;
  /// The client's operations, pinned to one session. Servers that lose their data lose the session too, so a command cannot
  /// mix data from before and after the loss.
  operations session;
  connection_settings settings;  ///< The settings of `with`.
  std::string servers;           ///< Without a chroot.
  std::string chroot;            ///< The client's chroot, or "".
  std::string path;              ///< Relative to the chroot.
  bool allows_open = false;      ///< The option --allow-open, for a target.

  /// Returns the path from the real root of the ensemble.
  [[nodiscard]] std::string whole_path() const { return path == "/" && !chroot.empty() ? chroot : chroot + path; }
};

/// Connects to the servers of a location. Prints the reason on standard error if it fails.
[[nodiscard]] std::optional<tree_end> connect_end(const location& which, connection_settings settings);

/// Opens a second connection to the servers of an end, which sees the real root.
[[nodiscard]] result<client> connect_without_chroot(const tree_end& end);

/// The source and the target of a copy.
struct tree_ends {
  tree_end from;
  tree_end to;
};

/// Returns whether both ends are the same znode, or one is a descendant of the other. Names and data cannot always decide
/// that, because an ensemble can have many names, and a copy of its data directory has the same znodes. In doubt, the
/// function creates an ephemeral znode at one end and checks whether the other end sees it.
[[nodiscard]] result<bool> ends_overlap(tree_end& one, tree_end& other);

}  // namespace zkr::cli

#pragma once

#include "cli/common/connection.hpp"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's own
class App;
}

// How `zkr elect`, `lock` and `register` get their session closed if they are killed. See docs/operating/failover.md.
namespace zkr::cli {

/// Adds --close-on-crash-delay and --session-file.
void add_crash_options(CLI::App& command, connection_settings& connection);

/// Checks those options, and prints what is wrong. Call it before the supervisor is forked. @return an exit status.
///
/// The function also locks a second file, FILE.lock, with a descriptor that the command and all its descendants inherit. The
/// lock on the session file is not enough, because the command of a previous zkr may outlive that zkr.
[[nodiscard]] int prepare_crash_options(const connection_settings& connection);

/// Connects, and starts a companion process that closes the session if zkr is killed. If that process cannot be started, the
/// function prints a warning and connects anyway.
/// @param all_clear  `supervisor::all_clear()`, or -1 if there is no command.
/// @param chroot_permissions  A missing chroot is created only if --acl gives these permissions to the client.
[[nodiscard]] connect_outcome connect_as_holder(const connection_settings& connection, client_options options,
                                                const call_options& wait, int all_clear,
                                                std::int32_t chroot_permissions = 0);

}  // namespace zkr::cli

#pragma once

#include "cli/common/connection.hpp"

// Handles the environment variables that client_options::from_env() reads and that have no command-line option.
namespace zkr::cli {

/// Applies the library's ZKR_* variables that have no command-line option. Call it after take_uri(). The variables override a
/// URI in ZKR_SERVERS, and the tool's options override the variables. Empty and unknown variables are ignored, such as the
/// ZKR_PORT that Kubernetes sets. Prints errors on standard error.
/// @return an exit status.
[[nodiscard]] int take_library_variables(connection_settings& with);

/// Sets ZKR_SERVERS to the user's hosts and chroot, so that COMMAND inherits them. Does nothing if the variable is set. Also
/// does nothing if this process uses TLS but the environment does not turn TLS on, because COMMAND would then send its
/// password to these servers in the clear.
void export_servers(const connection_settings& with);
/// Returns the value of ZKR_SERVERS for the COMMAND of `zkr watch`, which may be a whole URI. Returns nothing if only a
/// command-line option turns TLS on, because COMMAND would then connect to these servers without TLS.
[[nodiscard]] std::optional<std::string> servers_for_command(const connection_settings& with);
/// Fails if the user has named no servers. With the default, 127.0.0.1, each host would take the lock on its own server, so
/// the lock would not exclude other hosts. @return an exit status.
[[nodiscard]] int require_named_servers(const connection_settings& with);

/// Whether the user has set a session timeout. If not, the tool requests its default, and no command except `zkr doctor`
/// warns when a server negotiates a shorter timeout.
[[nodiscard]] bool has_chosen_timeout(const connection_settings& with);
/// Returns false if the environment has ZKR_CLOSE_ON_CRASH=false.
[[nodiscard]] bool may_close_on_crash();

}  // namespace zkr::cli

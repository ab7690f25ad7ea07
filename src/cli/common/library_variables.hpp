#pragma once

#include "cli/common/connection.hpp"

// The variables of client_options::from_env() that belong to no option of the tool.
namespace zkr::cli {

/// Applies the library's ZKR_* variables that have no option in the tool. Call it after take_uri(). As in the library, the
/// variables override a URI in ZKR_SERVERS, but the tool's options override the variables. Unlike from_env(), it ignores
/// empty and unknown variables, such as the ZKR_PORT that Kubernetes sets. Prints errors on standard error. @return an exit
/// status.
[[nodiscard]] int take_library_variables(connection_settings& with);

/// Sets ZKR_SERVERS to the user's hosts and chroot, so that COMMAND inherits them. Does nothing if the variable is set, or
/// if COMMAND would lack this process's TLS setting and so would send its password in the clear.
void export_servers(const connection_settings& with);
/// Returns the ZKR_SERVERS for the COMMAND of `zkr watch`, which may be a whole URI. It is unset if only an option turns TLS on.
[[nodiscard]] std::optional<std::string> servers_for_command(const connection_settings& with);
/// Fails if the user has named no servers, because a lock on the default, 127.0.0.1, would exclude no other host.
/// @return an exit status.
[[nodiscard]] int require_named_servers(const connection_settings& with);

/// Whether the user has set a session timeout. If not, only `zkr doctor` warns when a server negotiates a shorter timeout
/// than the tool's default.
[[nodiscard]] bool has_chosen_timeout(const connection_settings& with);
/// False after ZKR_CLOSE_ON_CRASH=false.
[[nodiscard]] bool may_close_on_crash();

}  // namespace zkr::cli

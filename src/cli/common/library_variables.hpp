#pragma once

#include "cli/common/connection.hpp"

// The variables of client_options::from_env() that belong to no option of the tool.
namespace zkr::cli {

/// Applies these variables, after take_uri(). As in the library, they override a URI in ZKR_SERVERS, but the options of
/// the tool override them. Unlike from_env(), it ignores empty and unknown variables, such as the ZKR_PORT that
/// Kubernetes sets. Prints errors on standard error. @return an exit status.
[[nodiscard]] int take_library_variables(connection_settings& with);

/// Puts the hosts and the chroot that the user has named into ZKR_SERVERS, unless that is set, so that COMMAND inherits them.
/// It does not if COMMAND would lack this process's TLS setting, and so send its password in the clear.
void export_servers(const connection_settings& with);
/// Returns the ZKR_SERVERS for the COMMAND of `zkr watch`, which may be a whole URI. It is unset if only an option turns TLS on.
[[nodiscard]] std::optional<std::string> servers_for_command(const connection_settings& with);
/// Rejects the default servers. A lock on them would exclude no other host. @return an exit status.
[[nodiscard]] int require_named_servers(const connection_settings& with);

/// Whether the user has given a session timeout. Only `zkr doctor` warns if servers lower the default.
[[nodiscard]] bool has_chosen_timeout(const connection_settings& with);
/// False after ZKR_CLOSE_ON_CRASH=false.
[[nodiscard]] bool may_close_on_crash();

}  // namespace zkr::cli

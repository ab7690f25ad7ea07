#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace zkr::detail {

class client_core;

/// Makes a client follow the server list in the ensemble's configuration for its whole life
/// (client_options::follow_servers).
void follow_servers(const std::shared_ptr<client_core>& client);

/// Returns the client addresses in a configuration, in the format of `client_options::hosts`. Returns nullopt unless
/// every server has one.
[[nodiscard]] std::optional<std::string> servers_of_configuration(std::string_view text, bool tls = false);

}  // namespace zkr::detail

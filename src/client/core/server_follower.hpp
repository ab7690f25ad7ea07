#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace zkr::detail {

class client_core;

/// Has a client go to the servers that the ensemble itself names, for as long as it lives (client_options::follow_servers).
void follow_servers(const std::shared_ptr<client_core>& client);

/// Where clients find the servers of a configuration, as `client_options::hosts` has it. Unset where it does not say so of each.
[[nodiscard]] std::optional<std::string> servers_of_configuration(std::string_view text, bool tls = false);

}  // namespace zkr::detail

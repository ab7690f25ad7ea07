#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/config/settings.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::cli {

/// An HTTP port of `zkr server`, with threads of its own. Its server must outlive it.
struct server_port {
  std::shared_ptr<void> state;  ///< Destroying it closes the port and all of its connections.
  std::string announcement;     ///< The line that tells the user where the port is.
};

/// Serves metrics and the commands of Apache's AdminServer. As with Apache, any caller may reset counters, and may read
/// everything except the data of znodes. While `requires_sasl` returns true, the commands that list znodes or sessions need the
/// same authorization as the command snapshot. `configuration` is the reply to the command initial_configuration.
[[nodiscard]] result<server_port> open_admin_port(server& of, const backend::admin_settings& where,
                                                  std::string configuration, std::function<bool()> requires_sasl);
/// Lets tests inject faults, on a free port of 127.0.0.1. Every request needs a random token. See docs/client/testing.md.
[[nodiscard]] result<server_port> open_fault_port(server& of);

}  // namespace zkr::cli

#pragma once

#include <CLI/CLI.hpp>

#include "cli/common/connection.hpp"

// Who the tool is to the servers, and whom it trusts: options that all commands share.
namespace zkr::cli {

void add_identity_options(CLI::App& app, connection_settings& with);

/// Says on standard error why not where it cannot. @return an exit status.
[[nodiscard]] int load_tls();

/// Makes what they name ready: reads passwords, also from the terminal, and loads TLS. Says on standard error why not where it
/// cannot. @return an exit status.
/// @param prefix  of the environment variables that hold secrets.
[[nodiscard]] int prepare_identity(connection_settings& with, const std::string& prefix = "ZKR_");

}  // namespace zkr::cli

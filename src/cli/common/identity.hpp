#pragma once

#include <CLI/CLI.hpp>

#include "cli/common/connection.hpp"

// Adds the global options for authentication and TLS.
namespace zkr::cli {

void add_identity_options(CLI::App& app, connection_settings& with);

/// Loads the TLS module. If that fails, it prints the reason on standard error. @return an exit status.
[[nodiscard]] int load_tls();

/// Prepares authentication: reads passwords, from the terminal if necessary, and loads TLS. If that fails, it prints
/// the reason on standard error. @return an exit status.
/// @param prefix  The prefix of the environment variables that hold secrets.
[[nodiscard]] int prepare_identity(connection_settings& with, const std::string& prefix = "ZKR_");

}  // namespace zkr::cli

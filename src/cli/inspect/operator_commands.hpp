#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/common/command_line.hpp"
#include "cli/inspect/known_server.hpp"

// Commands for operators. Each queries all servers at once, and waits no longer than --timeout in each step.
namespace zkr::cli {

void add_check_command(CLI::App& app, command_line& line);
void add_doctor_command(CLI::App& app, command_line& line);
void add_sessions_command(CLI::App& app, command_line& line);
void add_top_command(CLI::App& app, command_line& line);

/// Adds the positional argument HOSTS.
void add_hosts(CLI::App& app, std::string& hosts);
/// Adds the option --cert-days.
void add_certificate_days(CLI::App& app, unsigned& days);
/// Parses HOSTS, or --servers if HOSTS is empty. If the list is invalid, prints the error and returns nothing. The caller
/// then exits with the status of a usage error.
[[nodiscard]] std::optional<std::vector<transport::server_name>> named_servers(const connection_settings& with,
                                                                               const std::string& hosts,
                                                                               const char* command);
/// The deadline for the servers' replies.
[[nodiscard]] time_point answers_until(const connection_settings& with);

}  // namespace zkr::cli

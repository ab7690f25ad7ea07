#include "cli/inspect/operator_commands.hpp"

#include <fmt/format.h>

#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"

namespace zkr::cli {

void add_operator_commands(CLI::App& app, command_line& line) {
  add_check_command(app, line);
  add_sessions_command(app, line);
  add_top_command(app, line);
  add_doctor_command(app, line);
}

void add_hosts(CLI::App& app, std::string& hosts) {
  app.add_option("HOSTS", hosts, "Servers to query, as HOST[:PORT],... (default: --servers)")->type_name("");
}

void add_certificate_days(CLI::App& app, unsigned& days) {
  add_integer(
      app, "--cert-days", days, 0, 36'500,
      fmt::format("Warn if a TLS certificate expires within N days; 0 turns the warning off (default: {})", days));
}

std::optional<std::vector<transport::server_name>> named_servers(const connection_settings& with,
                                                                 const std::string& hosts, const char* command) {
  if (hosts.empty() && !with.servers_problem.empty()) {
    reject_servers(with, exit_status::usage);
    return std::nullopt;
  }
  auto named = servers_in(hosts.empty() ? with.servers : hosts);
  if (named) return *std::move(named);
  print_message("{}; see zkr {} --help", printable(named.error().detail()), command);
  return std::nullopt;
}

time_point answers_until(const connection_settings& with) {
  return deadline_after(boot_clock::now(), with.timeout.value_or(default_query_timeout));
}

}  // namespace zkr::cli

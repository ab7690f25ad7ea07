#include "cli/common/library_variables.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "client/tool_variables.hpp"
#include "core/ascii.hpp"

namespace zkr::cli {
namespace {

/// The client options whose ZKR_ environment variables this file skips, because identity.cpp and crash_options.cpp read them.
constexpr auto options_with_flags = std::to_array<std::string_view>(
    {"auth", "close_on_crash_delay", "kerberos", "kerberos_keytab", "kerberos_principal", "kerberos_service",
     "login_password", "login_user", "tls", "tls_ca_file", "tls_certificate_file", "tls_key_file"});

std::string_view variable_text(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

bool is_in_uri(const connection_settings& with, const std::string& option) {
  const auto follows = [&](char lead) { return with.uri.find(lead + option + '=') != std::string::npos; };
  return follows('?') || follows('&');
}

/// Whether the command line or the file of defaults has set a client option.
bool has_own_value(const connection_settings& with, const std::string& option) {
  if (option == "session_timeout" && with.session_timeout) return true;
  if (option == "session_file" && !with.session_file.empty()) return true;
  if (option == "tls_ca_folder" && with.tls) {  // ZKR_TLS_CA_FOLDER must not add to the CAs of --cacert.
    const auto trusted = with.tls->ca_file + with.tls->ca_folder;
    if (!trusted.empty() && trusted != variable_text("ZKR_TLS_CA_FILE")) return true;
  }
  return with.uri != variable_text("ZKR_SERVERS") && is_in_uri(with, option);
}

/// Whether a client that reads this environment uses TLS.
bool environment_has_tls() {
  constexpr std::array files{"ZKR_TLS_CA_FILE", "ZKR_TLS_CA_FOLDER", "ZKR_TLS_CERTIFICATE_FILE"};
  constexpr auto on = std::to_array<std::string_view>({"true", "on", "yes", "1"});
  return std::ranges::any_of(files, [](const char* name) { return !variable_text(name).empty(); }) ||
         std::ranges::count(on, variable_text("ZKR_TLS")) != 0;
}

}  // namespace

int take_library_variables(connection_settings& with) {
  constexpr std::string_view prefix = "ZKR_";
  client_options options = with.other;
  options.hosts = with.servers;
  options.tls = with.tls;
  options.session_file = with.session_file;
  if (with.session_timeout) options.session_timeout = *with.session_timeout;
  const client_options before = options;
  std::vector<std::string_view> taken;
  for (char** at = environ; at != nullptr && *at != nullptr; ++at) {
    const std::string_view entry = *at;
    const auto name = entry.substr(0, entry.find('='));
    if (!name.starts_with(prefix) || name.size() + 1 >= entry.size() || name != detail::ascii_upper(name)) continue;
    const std::string option = detail::ascii_lower(name.substr(prefix.size()));
    if (!detail::is_client_option(option) || std::ranges::count(options_with_flags, option) != 0) continue;
    if (has_own_value(with, option)) continue;
    if (const char* const problem = detail::set_client_option(options, option, entry.substr(name.size() + 1)))
      return exit_with(exit_status::usage, "{}: {}", name, problem);
    taken.push_back(name);
  }
  if (taken.empty()) return exit_status::ok;
  // Keep close_on_crash off here. Only the commands that hold a lock, leadership or a registration use that feature.
  options.close_on_crash = false;
  if (const auto valid = options.validate(); !valid && before.validate().has_value())
    return exit_with(exit_status::usage, "{}: {}", fmt::to_string(fmt::join(taken, ", ")),
                     printable(valid.error().detail()));
  with.session_file = std::exchange(options.session_file, {});
  with.tls = std::exchange(options.tls, std::nullopt);
  with.other = std::move(options);
  return exit_status::ok;
}

void export_servers(const connection_settings& with) {
  if (!with.has_named_servers || (with.tls && !environment_has_tls())) return;
  if (variable_text("ZKR_SERVERS").empty()) ::setenv("ZKR_SERVERS", with.servers.c_str(), 1);
}

std::optional<std::string> servers_for_command(const connection_settings& with) {
  const auto& own = with.uri.empty() ? with.servers : with.uri;
  if (!with.has_typed_tls || environment_has_tls() || own == variable_text("ZKR_SERVERS")) return own;
  const auto named = client_options::from_uri(own);
  return named && named->tls ? std::optional(own) : std::nullopt;
}

int require_named_servers(const connection_settings& with) {
  if (with.has_named_servers || !with.servers_problem.empty()) return exit_status::ok;
  return exit_with(exit_status::usage,
                   "no servers are named, and this command has no default; give --servers, or set ZKR_SERVERS, which "
                   "sudo and cron do not pass on");
}

bool has_chosen_timeout(const connection_settings& with) {
  return with.session_timeout || is_in_uri(with, "session_timeout") || !variable_text("ZKR_SESSION_TIMEOUT").empty();
}

bool may_close_on_crash() { return variable_text("ZKR_CLOSE_ON_CRASH") != "false"; }

}  // namespace zkr::cli

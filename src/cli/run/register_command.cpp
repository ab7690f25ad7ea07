#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/crash_options.hpp"
#include "cli/run/register.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

constexpr const char* register_footer =
    R"(zkr maintains an ephemeral znode at PATH for as long as COMMAND runs. Without COMMAND, it does so
until it receives SIGTERM or SIGINT. With --service, it registers an instance for Curator's service
discovery below PATH instead.

With --check, zkr starts COMMAND as soon as it is connected, and is registered only while the check
succeeds. A failed check never terminates COMMAND. The check runs with /bin/sh, and gets the same
variables as COMMAND.
With --service or --check, zkr deletes the znode before it forwards a stop signal to COMMAND.

If the session expires or another client deletes the znode, zkr recreates the znode, and COMMAND
keeps running. If another session owns the znode, zkr waits, unless you give --no-wait. When COMMAND
exits, zkr terminates its remaining descendants and then deletes the znode. COMMAND's environment
contains ZKR_PATH, ZKR_NODE and ZKR_ID.

The exit status is that of COMMAND (128+N if signal N killed it, 126 or 127 if it could not be
started), or one of these:
  0    Without COMMAND: zkr was registered, and deleted the znode when it received a signal.
  110  zkr was not registered, because --timeout passed, a signal arrived, or --no-wait found
       that another session owns the znode. With COMMAND, Ctrl-C ends zkr by SIGINT instead.
       With --check, --timeout counts from the first successful check.
       If zkr could not connect to a server in time, the status is 1.
  111  With --no-wait: another session created the znode after zkr had lost it, so COMMAND was
       terminated.

Examples:
  zkr register /app/workers/"$HOSTNAME" 10.0.0.7:8080
  zkr register /services --service shop --port 8080 -- shop-server --port 8080
  zkr register /services --service web --port 80 --check 'curl -fs localhost/health' -- serve)";

/// Returns the usage error, or an empty string if there is none.
std::string check(const register_settings& settings) {
  if (const auto path = check_path(settings.path); !path) return "PATH: " + printable(path.error().message());
  if (!settings.service) return settings.path == "/" ? "PATH: the root exists already; name a znode below it" : "";
  const auto& one = *settings.service;
  if (one.name.empty() || one.name.find('/') != std::string::npos)
    return "--service: the name must not be empty or contain '/'";
  if (one.id.find('/') != std::string::npos) return "--id: the ID must not contain '/'";
  if (const auto text = to_json(one); !text) return printable(text.error().detail());
  return {};
}

}  // namespace

void add_register_command(CLI::App& app, command_line& line) {
  struct arguments {
    register_settings settings;
    service_instance instance;
    std::int32_t port = 0;
    std::int32_t ssl_port = 0;
  };
  auto* command = app.add_subcommand("register", "Keep a znode or a service instance registered while a command runs");
  const auto given = std::make_shared<arguments>();
  auto& instance = given->instance;
  add_path(*command, given->settings.path)
      ->description("Path of the znode; with --service, the base path of all services");
  auto* data =
      allow_empty(command->add_option("DATA", given->settings.data, "Data to store in the znode")->type_name(""));
  const auto fail_on_rival = [given](std::int64_t) { given->settings.rival = rival_node::fail; };
  command->add_flag_function("--no-wait", fail_on_rival,
                             "Exit instead of waiting whenever another session owns the znode");
  add_acl(*command, given->settings.acl);
  auto* service =
      command->add_option("--service", instance.name, "Register an instance of this service, in Curator's JSON format")
          ->type_name("NAME")
          ->excludes(data);
  const auto add_service_option = [&](const char* name, auto& into, const char* meaning, const char* type) {
    return command->add_option(name, into, meaning)->needs(service)->type_name(type);
  };
  add_service_option("--id", instance.id, "ID of the service instance (default: a random UUID)", "ID");
  add_service_option("--address", instance.address, "Address of the service instance (default: this host's name)",
                     "HOST");
  auto* port = add_integer(*command, "--port", given->port, 1, 65535, "Port of the service instance")->needs(service);
  auto* ssl_port = add_integer(*command, "--ssl-port", given->ssl_port, 1, 65535, "TLS port of the service instance")
                       ->needs(service);
  allow_empty(
      add_service_option("--payload", instance.payload, "Additional data of the service instance, as JSON", "JSON"));
  add_service_option("--uri-spec", instance.uri_spec,
                     "URI template of the service instance, such as '{scheme}://{address}:{port}'", "SPEC");
  add_check_options(*command, given->settings.check, "Be registered only while this shell command succeeds",
                    "Delete the znode");
  add_stop_signal(*command, line.signals);
  add_crash_options(*command, line.with);
  command->footer(register_footer);
  command->callback([&line, given, service, port, ssl_port] {
    if (port->count() > 0) given->instance.port = given->port;
    if (ssl_port->count() > 0) given->instance.ssl_port = given->ssl_port;
    if (service->count() > 0) given->settings.service = given->instance;
    line.run = [&line, given] {
      auto& settings = given->settings;
      settings.command = line.command;
      if (const auto problem = check(settings); !problem.empty())
        return exit_with(exit_status::usage, "register: {}", problem);
      if (settings.command.empty()) line.warn_of_no_effect({"--stop-signal"}, "without a COMMAND");
      return run_register(line.with, settings, line.signals);
    };
  });
}

}  // namespace zkr::cli

#include <algorithm>

#include "cli/arguments.hpp"
#include "cli/common/text.hpp"

namespace zkr::cli {

void warn_about_ignored_options(const CLI::App& app, bool has_command) {
  const CLI::App& command = *app.get_subcommands().front();
  const auto has = [&command](const char* option) { return command.count(option) != 0; };
  // Variables and the file of defaults serve many commands, so only the command line counts.
  auto typed = app.parse_order();
  typed.insert(typed.end(), command.parse_order().begin(), command.parse_order().end());
  const auto ignore = [&typed](const std::vector<std::string>& options, std::string_view when) {
    for (const auto& name : options) {
      if (std::any_of(typed.begin(), typed.end(), [&name](const CLI::Option* one) { return one->check_name(name); }))
        print_message("warning: {} has no effect {}", name, when);
    }
  };
  if (app.count("--login") == 0 && !app["--servers"]->as<std::string>().starts_with("zk://"))
    ignore({"--password-file"}, "without --login");
  if (command.get_name() == "lock") {
    if (has("--try")) ignore({"--wait"}, "with --try");
    if (has("--wait") && !has("--try") &&
        command["--wait"]->as<std::string>().find_first_of("123456789") != std::string::npos)
      ignore({"--timeout"}, "with a --wait above 0");
    if (has("--permits")) ignore({"--exclusive"}, "with --permits");
  } else if (command.get_name() == "elect") {
    if (has("--observe")) ignore({"--session-file", "--close-on-crash-delay"}, "with --observe");
    if (!has_command) ignore({"--handoff-grace"}, "on the moment of a handoff without a COMMAND");
  } else if (command.get_name() == "server") {
    ignore({"--tls", "--cacert", "--cert", "--key", "--login", "--kerberos", "--auth", "--session-timeout"},
           "on a server; see zkr server --help");
    if (has("CONFIG") || has("--print-config")) return;
    if (!has("--tls-port")) ignore({"--tls-certificate", "--tls-clients", "--tls-client-auth"}, "without --tls-port");
    if (!has("--data")) ignore({"--snap-count", "--snapshots-kept"}, "without --data");
  }
}

}  // namespace zkr::cli

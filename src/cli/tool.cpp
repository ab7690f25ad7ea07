#include "cli/tool.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <sstream>
#include <string_view>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/identity.hpp"
#include "cli/common/text.hpp"
#include "core/saved_text.hpp"
#include "zkrecipes/version.hpp"

namespace zkr::cli {
namespace {

constexpr const char* footer =
    R"(Run `zkr COMMAND --help` for the options and examples of a command.
A DURATION is an integer with a unit, such as 500ms, 10s, 2m or 24h.
The exit status is 0 on success, 1 on failure and 2 for a usage error. The commands `elect`, `lock`,
`register` and `check` have further exit statuses, which their --help describes.

Examples:
  zkr server --port 2181                            Run an in-memory server for local clients
  zkr create -p /app/greeting hello                 Create the znodes /app and /app/greeting
  zkr get /app/greeting                             Print the data of a znode
  zkr --servers zk1,zk2,zk3/app tree /              List all znodes under the chroot /app
  zkr elect /app/worker -- worker --all             Run `worker --all` on one host at a time
  zkr lock /jobs/nightly --once-per 24h -- backup   From cron on several hosts: run `backup` once a day)";

/// The index of the command's name: the first argument that is neither an option nor its value.
std::size_t command_index(const std::vector<std::string>& arguments) {
  constexpr std::array<std::string_view, 13> with_value{
      "--servers", "--session-timeout", "--timeout",       "--cacert", "--cert",      "--key",
      "--auth",    "--login",           "--password-file", "--keytab", "--principal", "--kerberos-service",
      "--config"};
  std::size_t at = 0;
  while (at < arguments.size() && arguments[at].starts_with("-")) {
    at += std::find(with_value.begin(), with_value.end(), arguments[at]) != with_value.end() ? 2 : 1;
  }
  return at;
}

/// Takes what stands behind `--` off, where the command runs it. The parser would look for names of our own in there.
std::vector<std::string> split_command(std::vector<std::string>& arguments) {
  const auto index = command_index(arguments);
  constexpr std::array<std::string_view, 3> runners{"elect", "lock", "register"};
  if (index >= arguments.size()) return {};
  if (std::find(runners.begin(), runners.end(), arguments[index]) == runners.end()) return {};
  const auto dashes = std::find(arguments.begin(), arguments.end(), "--");
  if (dashes == arguments.end()) return {};
  std::vector<std::string> command(dashes + 1, arguments.end());
  arguments.erase(dashes, arguments.end());
  return command;
}

/// The same where there is no `--`, as with flock: what stands behind the first argument that is no option.
/// @param name  the index of the command's name.
std::vector<std::string> split_at_path(const CLI::App& app, std::vector<std::string>& arguments, std::size_t name) {
  const auto* const command = app.get_subcommand(arguments[name]);
  std::size_t at = name;
  for (int positional = 0; positional < 2; ++positional) {  // PATH, and what follows it
    for (++at; at < arguments.size() && arguments[at].starts_with('-'); ++at) {
      const auto* option = command->get_option_no_throw(arguments[at]);
      if (option == nullptr) option = app.get_option_no_throw(arguments[at]);
      if (option != nullptr && option->get_items_expected_max() > 0) ++at;
    }
  }
  if (at >= arguments.size()) return {};
  std::vector<std::string> rest(arguments.begin() + static_cast<std::ptrdiff_t>(at), arguments.end());
  arguments.resize(at);
  return rest;
}

/// However an editor saved it.
class defaults_file final : public CLI::ConfigINI {
 public:
  std::vector<CLI::ConfigItem> from_config(std::istream& from) const override {
    const std::string saved(std::istreambuf_iterator<char>(from), {});
    std::istringstream plain(detail::decode_saved(saved).value_or(saved));
    return CLI::ConfigINI::from_config(plain);
  }
};

void add_common_options(CLI::App& app, connection_settings& with) {
  app.add_option("--servers", with.servers,
                 "Servers to connect to: HOST[:PORT],...[/CHROOT] or a zk:// URI (default: 127.0.0.1:2181)")
      ->envname("ZKR_SERVERS")
      ->type_name("HOSTS");
  add_duration(
      app, "--session-timeout", [&with](zkr::duration span) { with.session_timeout = span; },
      "Session timeout to request from the server (default: 20s)");
  add_duration(
      app, "--timeout", [&with](zkr::duration span) { with.timeout = span; },
      "Maximum time to wait for a connection and for each response (default: 15s).\n"
      "For elect, lock and register: maximum time to wait for the leadership, the lock\n"
      "or the znode (default: no limit)");
  app.add_flag("-v,--verbose", with.verbose, "Log client activity to standard error");
  add_identity_options(app, with);
}

/// Defaults of the options above, one a line, as `servers = zk1,zk2`: what several commands share.
void add_defaults_file(CLI::App& app) {
  const char* const named = std::getenv("ZKR_CONFIG");
  app.config_formatter(std::make_shared<defaults_file>());
  app.set_config("--config", named == nullptr ? "" : named,
                 "Read defaults for the global options from FILE, as lines like `servers = zk1,zk2`\n"
                 "(default: the file that ZKR_CONFIG names)",
                 named != nullptr && *named != '\0')
      ->type_name("FILE");
}

int usage_error(const CLI::App& app, const CLI::ParseError& problem) {
  const auto chosen = app.get_subcommands();
  fmt::print(stderr, "zkr: {}; see zkr {}--help\n", printable(problem.what()),
             chosen.empty() ? "" : chosen.front()->get_name() + " ");
  return exit_status::usage;
}

}  // namespace

int run_tool(int argc, char** argv) {
  command_line line;
  line.signals = inherited_signals::take_over();
  std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
  line.command = split_command(arguments);
  const auto index = command_index(arguments);
  const auto chosen_word = index < arguments.size() ? arguments[index] : std::string();

  CLI::App app("Read and write ZooKeeper znodes, run commands under a lock or an election, and inspect or run servers.",
               "zkr");
  app.set_version_flag("--version", fmt::format("zkr {}.{}.{}", ZKRECIPES_VERSION_MAJOR, ZKRECIPES_VERSION_MINOR,
                                                ZKRECIPES_VERSION_PATCH));
  app.require_subcommand(1);
  app.fallthrough();
  add_common_options(app, line.with);
  add_defaults_file(app);
  // Declared until the chosen one is among them (for --help: all). Declaring all took a fifth of a server's start.
  constexpr std::array commands{add_server_command,   add_elect_command,    add_lock_command,     add_break_command,
                                add_register_command, add_read_commands,    add_write_commands,   add_config_command,
                                add_status_command,   add_ensemble_command, add_reconfig_command, add_data_command,
                                add_access_commands,  add_copy_commands,    add_tree_commands,    add_operator_commands,
                                add_manual_commands};
  const auto is_chosen = [&](CLI::App* command) { return command->get_name() == chosen_word; };
  bool known = chosen_word.empty();
  for (auto* declare : commands) {
    declare(app, line);
    known = known || !app.get_subcommands(is_chosen).empty();
    if (known && !chosen_word.empty()) break;
  }
  if (!known) {  // the parser would only say that a command is missing
    fmt::print(stderr, "zkr: unknown command '{}'; see zkr --help\n", printable(chosen_word));
    return exit_status::usage;
  }
  app.footer(footer);  // now: commands inherit it
  for (auto* command : app.get_subcommands({})) {
    const auto own = command->get_footer();
    command->footer(own + (own.empty() ? "" : "\n\n") + "For the global options, such as --servers, see zkr --help.");
  }

  if (chosen_word == "lock" && line.command.empty()) line.command = split_at_path(app, arguments, index);
  std::reverse(arguments.begin(), arguments.end());  // as the parser wants them
  try {
    app.parse(arguments);
  } catch (const CLI::Success& wish) {  // --help, --version
    return app.exit(wish);
  } catch (const CLI::ParseError& problem) {
    return usage_error(app, problem);
  }
  if (const int ready = take_uri(line.with); ready != exit_status::ok) return ready;
  if (const int ready = prepare_identity(line.with); ready != exit_status::ok) return ready;
  return line.run();
}

}  // namespace zkr::cli

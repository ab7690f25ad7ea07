#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <tuple>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/module.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/diagnosis.hpp"
#include "cli/inspect/member_table.hpp"
#include "cli/inspect/operator_commands.hpp"
#include "cli/serve/certificates.hpp"
#include "cli/serve/ensemble_start.hpp"
#include "cli/serve/member_releases.hpp"
#include "core/atomic_file.hpp"
#include "ensemble/ensemble_member.hpp"

// `zkr ensemble` manages Apache ZooKeeper servers on this host.
namespace zkr::cli {
namespace {

using namespace std::chrono_literals;
using testing::ensemble_member;
using testing::member_status;

constexpr const char* ensemble_footer =
    R"(The servers need java on the PATH. Each server has its own directory, such as member-1. It contains the
configuration (zoo.cfg, which you can edit), the data (data/) and the log (log). A server keeps its installation of
Apache ZooKeeper until you give --zookeeper again. Releases before 3.9.4 can lose committed writes, so several
voters run such a release only if you name it, as with --zookeeper system.

If some voters are on other hosts, the first start of a new ensemble needs --new on each host.
If too few voters are running for a quorum, start says so, and does not wait for service.

Examples:
  zkr ensemble init 3               create the files for three servers in the current directory
  zkr ensemble init 3 --tls         the same, with certificates and TLS for clients and between the servers
  zkr ensemble init 3 --zookeeper /opt/apache-zookeeper-3.9.4-bin
  zkr ensemble start                start the servers in the background
  zkr ensemble status               show the role and the lag of each server
  zkr ensemble stop --member 2      stop server 2; zkr ensemble start restarts it)";

int print_status(const std::vector<member_status>& members, bool json) {
  const int printed = json ? print_json(member_json(members)) : print_raw(member_table(members));
  if (printed != exit_status::ok) return printed;
  const bool healthy = testing::judge(members).leader && quorum_of(members) == quorum_state::present;
  return healthy ? exit_status::ok : exit_status::failure;
}

int usage(const std::string& problem, const char* command) {
  return exit_with(exit_status::usage, "{}; see zkr {} --help", printable(problem), command);
}

/// The options of `zkr ensemble`.
struct ensemble_request {
  std::string folder = ".";
  std::string installation;
  std::size_t members = 3;
  int client_port = 2181;
  int quorum_port = 2888;
  int election_port = 3888;
  std::optional<duration> tick_time;
  std::size_t member = 0;  ///< The number of a server, or 0 for all.
  bool json = false;
  bool tls = false;
  bool is_new = false;
};

/// Creates the directory `folder` with a new CA and certificates. After a failure, nothing new is left.
result<void> write_certificates(const std::filesystem::path& folder) {
  const auto failed = [&](std::string why) {
    return error(errc::io_error, "ensemble", folder.string(), std::move(why));
  };
  const auto create = find_in_module("zkr_tls.so", "zkr_create_certificates");
  if (!create) return create.error();
  ensemble_certificates made;
  if (const char* why = reinterpret_cast<certificate_creator>(*create)(made)) return failed(why);
  std::error_code bad;
  if (!std::filesystem::create_directories(folder, bad)) return failed(bad ? bad.message() : "already exists");
  for (const auto& [name, text, has_key] :
       {std::tuple("ca.pem", &made.ca_certificate, false), std::tuple("ca-key.pem", &made.ca_key, true),
        std::tuple("server.pem", &made.server, true), std::tuple("client.pem", &made.client, true)}) {
    if (const auto failure = detail::replace_file(folder / name, *text, {.suffix = ".new", .owner_only = has_key})) {
      std::filesystem::remove_all(folder, bad);
      return failed(failure->message());
    }
  }
  return {};
}

int init(const ensemble_request& asked) {
  const int last = static_cast<int>(asked.members) - 1;
  for (const int port : {asked.client_port, asked.quorum_port, asked.election_port}) {
    if (port + last > 65535)
      return usage(fmt::format("{} ports starting at {} would go past 65535", asked.members, port), "ensemble");
  }
  // Read the ZooKeeper version only if --zookeeper is given, so that `init` also works on a host without Java.
  const auto installation = testing::apache_installation::find(asked.installation);
  const auto version = asked.installation.empty() ? result<std::string>(std::string())
                       : installation             ? installation->version()
                                                  : installation.error();
  if (!version) return print_error(version.error());
  if (asked.tick_time && *asked.tick_time < 1ms) return usage("--tick-time must be at least 1ms", "ensemble");
  auto plan = asked.tick_time ? testing::plan_for_tick(std::chrono::floor<std::chrono::milliseconds>(*asked.tick_time))
                              : testing::ensemble_plan{.members = {}, .longest_session = 40s};
  for (int i = 0; i <= last; ++i) {
    plan.members.push_back({"127.0.0.1", static_cast<std::uint16_t>(asked.client_port + i),
                            static_cast<std::uint16_t>(asked.quorum_port + i),
                            static_cast<std::uint16_t>(asked.election_port + i)});
  }
  std::error_code ignored;
  const auto certificates = (std::filesystem::current_path(ignored) / asked.folder / "tls").lexically_normal();
  if (asked.tls) {
    if (const auto written = write_certificates(certificates); !written) return print_error(written.error());
    plan.key_store = certificates / "server.pem";
    plan.trust_store = certificates / "ca.pem";
  }
  if (const auto written = testing::write_ensemble(asked.folder, plan); !written) {
    if (asked.tls) std::filesystem::remove_all(certificates, ignored);
    return print_error(written.error());
  }
  std::string text;
  if (!version->empty()) {
    const auto members = testing::open_ensemble(asked.folder);
    if (!members) return print_error(members.error());
    for (const auto& one : *members) {
      if (const auto kept = member_releases::remember(one, *installation); !kept) return print_error(kept.error());
    }
    text = fmt::format("version: {}\n", *version);
  }
  std::string servers;
  for (int i = 0; i <= last; ++i) {
    const auto& place = plan.members[static_cast<std::size_t>(i)];
    text += fmt::format("member-{}: clients {}:{}, quorum {}, elections {}\n", i + 1, place.address, place.client_port,
                        place.quorum_port, place.election_port);
    servers += fmt::format("{}{}:{}", i == 0 ? "" : ",", place.address, place.client_port);
  }
  text += fmt::format("servers: {}\n", servers);
  if (asked.tls) {
    text += fmt::format(
        "The servers accept only TLS with a client certificate. To connect, set these variables:\n"
        "export ZKR_SERVERS={} ZKR_TLS_CA_FILE={} ZKR_TLS_CERTIFICATE_FILE={} ZKR_DEFAULT_ACL=creator\n",
        servers, shell_word(plan.trust_store.string()), shell_word((certificates / "client.pem").string()));
  }
  if (asked.members % 2 == 0) {
    text += fmt::format("{} servers tolerate no more failures than {}, because their quorum is {}\n", asked.members,
                        asked.members - 1, asked.members / 2 + 1);
  }
  return print_after_change(text, "the servers' files were created in " + asked.folder);
}

/// Returns the members. On failure, it prints the reason on standard error and returns nothing.
std::optional<std::vector<ensemble_member>> members_of(const ensemble_request& asked) {
  auto members = testing::open_ensemble(asked.folder);
  if (members) return *std::move(members);
  print_error(members.error());
  return std::nullopt;
}

bool is_meant(const ensemble_request& asked, const ensemble_member& one) {
  return asked.member == 0 || asked.member == one.number();
}

/// Whether the requested member exists. If not, it prints a usage error.
bool is_there(const ensemble_request& asked, const std::vector<ensemble_member>& members) {
  if (std::any_of(members.begin(), members.end(), [&](const auto& one) { return is_meant(asked, one); })) return true;
  usage(fmt::format("the ensemble has no member {}", asked.member), "ensemble");
  return false;
}

/// Leaves out the servers that a reconfiguration has removed, and names them on standard error.
std::optional<std::vector<ensemble_member>> current_members_of(const ensemble_request& asked) {
  auto members = members_of(asked);
  if (!members) return members;
  for (const auto& one : *members) {
    if (!one.removed()) continue;
    print_message("ensemble: skipping member {}, which is not in the ensemble's current configuration{}", one.number(),
                  one.process() ? " but is still running" : "");
  }
  std::erase_if(*members, [](const auto& one) { return one.removed(); });
  return members->empty() ? std::nullopt : members;
}

int start(const connection_settings& with, const ensemble_request& asked) {
  const auto members = current_members_of(asked);
  if (!members) return exit_status::failure;
  if (!is_there(asked, *members)) return exit_status::usage;
  const auto query = member_query::prepare(*members, with, default_query_timeout);
  if (!query) return exit_status::failure;
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(with.timeout.value_or(60s));
  return start_ensemble(*members, *query, asked.member, asked.folder, timeout, asked.installation, asked.is_new);
}

int stop(const ensemble_request& asked) {
  const auto members = members_of(asked);
  if (!members) return exit_status::failure;
  if (!is_there(asked, *members)) return exit_status::usage;
  for (const auto& one : *members) {
    if (is_meant(asked, one)) one.signal(SIGTERM);
  }
  int status = exit_status::ok;
  for (const auto& one : *members) {
    if (const auto stopped = is_meant(asked, one) ? one.stop(10s) : result<void>(); !stopped)
      status = print_error(stopped.error());
  }
  return status;
}

int show(const connection_settings& with, const ensemble_request& asked) {
  const auto members = current_members_of(asked);
  if (!members) return exit_status::failure;
  const auto query = member_query::prepare(*members, with, with.timeout.value_or(default_query_timeout));
  return query ? print_status(query->ask(), asked.json) : exit_status::failure;
}

CLI::App* add_action(CLI::App& ensemble, const char* name, const char* meaning,
                     const std::shared_ptr<ensemble_request>& asked) {
  auto* action = ensemble.add_subcommand(name, meaning);
  action
      ->add_option("--dir", asked->folder,
                   "Directory that contains member-1, member-2, ... (default: the current directory)")
      ->type_name("DIR");
  return action;
}

}  // namespace

void add_ensemble_command(CLI::App& app, command_line& line) {
  auto* ensemble =
      app.add_subcommand("ensemble", "Set up, start, stop and inspect an Apache ZooKeeper ensemble on this host");
  ensemble->require_subcommand(1);
  ensemble->footer(ensemble_footer);
  const auto asked = std::make_shared<ensemble_request>();

  auto* making = add_action(*ensemble, "init",
                            "Create the servers' directories and configuration; never overwrites existing ones", asked);
  add_integer(*making, "N", asked->members, 1, 9, "Number of servers, from 1 to 9 (default: 3)")->type_name("");
  const auto port = [&](const char* name, int& into, const std::string& meaning) {
    add_integer(*making, name, into, 1, 65535, meaning)->type_name("PORT");
  };
  port("--client-port", asked->client_port,
       "First client port; each further server uses the next port (default: 2181)");
  port("--quorum-port", asked->quorum_port,
       "First quorum port, on which followers connect to the leader (default: 2888)");
  port("--election-port", asked->election_port, "First port for leader election (default: 3888)");
  add_duration(*making, "--tick-time", &asked->tick_time,
               "The servers' tickTime (default: 1s). Session timeouts range from 2 ticks to 40s, or to\n"
               "20 ticks if that is more. A tick below 200ms also tunes the servers for fast failover");
  making->add_flag("--tls", asked->tls,
                   "Create a CA and certificates in DIR/tls, and require TLS from clients and between the servers");
  line.on(making, [asked] { return init(*asked); });

  const auto one_member = [&](CLI::App* action) {
    add_integer(*action, "--member", asked->member, 1, 255, "Act only on server K (default: all servers)")
        ->type_name("K");
  };
  auto* starting = add_action(*ensemble, "start",
                              "Start the servers, and wait until they are serving if a quorum can be reached", asked);
  one_member(starting);
  starting->add_flag("--new", asked->is_new,
                     "Let servers without data or without transaction logs vote: for the first start of a new\n"
                     "ensemble on several hosts, or after restoring a backup that has no logs. Never give it\n"
                     "to a server that replaces another one");
  for (auto* action : {making, starting}) {
    action
        ->add_option("--zookeeper", asked->installation,
                     "Apache ZooKeeper to run from now on: the directory of an unpacked binary release, a\n"
                     "classpath, or `system` for Debian's package (default: the server's last choice, or\n"
                     "else the variable ZKRECIPES_ZOOKEEPER, or else system if it is safe)")
        ->type_name("WHERE");
  }
  line.on(starting, [&line, asked] { return start(line.with, *asked); });
  auto* stopping = add_action(*ensemble, "stop", "Stop the servers, keeping their data", asked);
  one_member(stopping);
  line.on(stopping, [asked] { return stop(*asked); });
  auto* showing = add_action(*ensemble, "status", "Show the role and the lag of each of the ensemble's servers", asked);
  showing->add_flag("--json", asked->json, "Print JSON");
  line.on(showing, [&line, asked] { return show(line.with, *asked); });
}

}  // namespace zkr::cli

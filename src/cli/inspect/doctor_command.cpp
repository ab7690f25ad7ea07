#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/certificate_expiry.hpp"
#include "cli/inspect/diagnosis.hpp"
#include "cli/inspect/operator_commands.hpp"
#include "cli/status/recipe_survey.hpp"

// `zkr doctor` reports the problems of an ensemble, and how to fix them.
namespace zkr::cli {
namespace {

constexpr const char* doctor_footer =
    R"(Checks the servers in --servers for wrong names and addresses, missing replies, stalled writes, lag, long request queues,
slow disks, old files that pile up, differing data, mixed versions, versions that can lose writes, inconsistent server.N
lines, expiring certificates and clock skew. It compares the list with the ensemble's own configuration, and checks that
--session-timeout suits the servers. If locks would not outlast a stalled ZooKeeper leader, it warns, and prints the
settings of the clients and of the servers that keep them. If the servers do not tell their tickTime, it assumes Apache's
sample configuration for this.

The command opens a session with each server, and creates and deletes one znode. It lists the checks that it had to
skip. To allow all checks on Apache ZooKeeper, add this line to zoo.cfg:
  4lw.commands.whitelist=srvr,mntr,conf,cons,dump,hash

The exit status is 1 if it found a problem, 3 if it found none but had to skip a check, and 0 otherwise. Warnings do not
change the exit status.

Examples:
  zkr --servers zk1,zk2,zk3 doctor
  zkr --servers zk1,zk2,zk3 --session-timeout 10s doctor /jobs)";

/// Reads `path` and its descendants from the servers that are serving, and checks them.
void examine_znodes(const check_context& context, const std::string& path, diagnosis& found) {
  auto options = make_client_options(context.with);
  const auto answering = context.answering();
  if (answering.empty()) return found.skip(path + ": no server is serving requests");
  std::string hosts;
  for (const auto& one : answering) hosts += (hosts.empty() ? "" : ",") + session_address(context.with, one);
  const auto slash = options.hosts.find('/');
  options.hosts = slash == std::string::npos ? hosts : hosts + options.hosts.substr(slash);
  const auto dead =
      std::count_if(answering.begin(), answering.end(), [](const auto& one) { return one.has_dead_address; });
  allow_for_dead_addresses(options, static_cast<std::size_t>(dead), context.timeout);
  auto connection = client::connect(std::move(options), {.timeout = context.timeout});
  if (!connection) return found.skip(fmt::format("{}: {}", path, connection.error().message()));
  // To save memory, keep only the znodes that the later checks need: contenders, ephemeral znodes, and znodes that have had
  // children.
  std::vector<tree_node> znodes;
  const auto survey = survey_recipes(*connection, path, [&znodes](const std::string& znode, const stat_t& stat) {
    if (stat.cversion != 0 || stat.ephemeral_owner != 0 || is_in_a_queue(znode)) znodes.push_back({znode, {}, stat});
  });
  std::sort(znodes.begin(), znodes.end(), [](const auto& a, const auto& b) { return a.path < b.path; });
  found.add(survey);
  examine_contenders(context, *connection, znodes, found);
  examine_counters(znodes, found);
  examine_idle_paths(znodes, found);
  examine_containers(*connection, znodes, found);
}

struct doctor_arguments {
  std::string path;
  unsigned certificate_days = default_certificate_days;
  bool failover = false;
  bool json = false;
};

int examine(const connection_settings& with, const doctor_arguments& given) {
  const auto named = named_servers(with, {}, "doctor");
  if (!named) return exit_status::usage;
  diagnosis found;
  check_context ensemble{with, with.timeout.value_or(default_query_timeout), {}, false};
  examine_servers(ensemble, survey_ensemble(with, query_states(with, *named)), given.certificate_days, found);
  examine_lease_premises(ensemble, found);
  examine_sessions(ensemble, found);
  examine_leader_outage(ensemble, found);
  if (!given.path.empty()) examine_znodes(ensemble, given.path, found);
  const auto failover = given.failover ? estimate_failover(ensemble, found) : failover_estimate();
  if (!given.json)
    return found.status(print_raw(failover.text + found.text(counted(ensemble.servers.size(), "server"))));
  auto report = found.json();
  if (given.failover) report["failover"] = failover.json;
  return found.status(print_json(report));
}

}  // namespace

void add_doctor_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("doctor", "Find problems with an ensemble and its locks, and suggest remedies");
  const auto given = std::make_shared<doctor_arguments>();
  add_path(*command, given->path)
      ->required(false)
      ->description("Also check the locks, elections and sequence counters at and below this znode");
  add_certificate_days(*command, given->certificate_days);
  command->add_flag("--failover", given->failover,
                    "Also time 50 empty writes on each server, and advise a time for --takeover-after");
  command->add_flag("--json", given->json, "Print JSON");
  command->footer(doctor_footer);
  line.on(command, [&line, given] { return examine(line.with, *given); });
}

}  // namespace zkr::cli

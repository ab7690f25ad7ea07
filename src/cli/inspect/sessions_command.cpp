#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"
#include "cli/inspect/ensemble_survey.hpp"
#include "cli/inspect/operator_commands.hpp"
#include "cli/inspect/session_survey.hpp"

// `zkr sessions` lists the sessions and their clients.
namespace zkr::cli {
namespace {

using json = nlohmann::ordered_json;

constexpr const char* sessions_footer =
    R"(Queries the servers in HOSTS, or in --servers, with the four-letter commands cons and dump. Apache ZooKeeper answers
them only if zoo.cfg allows it: 4lw.commands.whitelist=srvr,cons,dump

With several servers, the command also queries the voters that the list lacks. If a server could not be queried, the
command prints the sessions that it has found, names that server, and exits with status 1.

Examples:
  zkr sessions
  zkr sessions zk1,zk2,zk3 --json)";

std::string milliseconds_text(std::optional<std::int64_t> span) {
  return span ? format_duration(std::chrono::milliseconds(std::clamp<std::int64_t>(*span, 0, 1'000'000'000'000))) : "-";
}

std::string or_dash(std::string text) { return text.empty() ? "-" : std::move(text); }

std::string table_of(const session_survey& all) {
  text_table table({">SESSION", "SERVER", "CLIENT", ">TIMEOUT", "SINCE", "EXPIRES", ">NODES"});
  std::size_t gone = 0;
  for (const auto& one : all.sessions) {
    if (one.server.empty()) ++gone;
    const auto& since = one.connection.since_ms;
    table.add({hex(one.id), or_dash(one.server), or_dash(printable(one.connection.client)),
               milliseconds_text(one.connection.timeout_ms ? one.connection.timeout_ms : one.known.timeout_ms),
               since ? utc(*since) : "-", or_dash(printable(one.known.expires)),
               all.told_owners ? std::to_string(one.known.ephemerals) : "-"});
  }
  const auto count = all.sessions.size();
  std::string verdict = fmt::format("{} session{}", count, count == 1 ? "" : "s");
  if (gone > 0) {
    verdict +=
        fmt::format(", {} of them without a known connection (disconnected, using TLS, or on another server)", gone);
  }
  if (!all.problems.empty()) verdict += "; the list is incomplete";
  return (table.empty() ? "" : table.text()) + verdict + '\n';
}

json json_of(const session_survey& all) {
  json list = json::array();
  for (const auto& one : all.sessions) {
    json entry{{"session", one.id}, {"session_hex", hex(one.id)}};
    const auto put = [&entry](const char* name, const auto& value) {
      if (value) entry[name] = *value;
    };
    if (!one.server.empty()) {
      entry["server"] = one.server;
      entry["client"] = one.connection.client;
    }
    put("timeout_ms", one.connection.timeout_ms ? one.connection.timeout_ms : one.known.timeout_ms);
    put("since_ms", one.connection.since_ms);
    put("last_seen_ms", one.connection.last_seen_ms);
    if (!one.known.expires.empty()) entry["expires"] = one.known.expires;
    if (all.told_owners) entry["ephemerals"] = one.known.ephemerals;
    list.push_back(std::move(entry));
  }
  return {{"sessions", std::move(list)}, {"problems", all.problems}};
}

int sessions(const connection_settings& with, const std::string& hosts, bool as_json) {
  const auto named = named_servers(with, hosts, "sessions");
  if (!named) return exit_status::usage;
  auto listed = query_states(with, *named);
  const auto survey =
      listed.size() == 1 ? ensemble_survey{std::move(listed)} : survey_ensemble(with, std::move(listed));
  if (survey.quorum() == quorum_state::lost && !survey.serving().empty() &&
      stray_standalone(survey.members()) == nullptr) {
    return exit_with(exit_status::failure, "{}", printable(survey.verdict()));
  }
  auto all = survey_sessions(survey.reachable(), answers_until(with));
  for (auto& gap : survey.gaps()) all.problems.push_back(std::move(gap));
  if (!as_json || !all.told) {
    for (const auto& one : all.problems) print_message("{}", printable(one));
  }
  if (!all.told) return exit_status::failure;
  const int printed = as_json ? print_json(json_of(all)) : print_raw(table_of(all));
  return all.problems.empty() ? printed : exit_status::failure;
}

}  // namespace

void add_sessions_command(CLI::App& app, command_line& line) {
  struct arguments {
    std::string hosts;
    bool json = false;
  };
  auto* command = app.add_subcommand("sessions", "List the sessions, each with its client address, server and timeout");
  const auto given = std::make_shared<arguments>();
  add_hosts(*command, given->hosts);
  command->add_flag("--json", given->json, "Print JSON");
  command->footer(sessions_footer);
  line.on(command, [&line, given] { return sessions(line.with, given->hosts, given->json); });
}

}  // namespace zkr::cli

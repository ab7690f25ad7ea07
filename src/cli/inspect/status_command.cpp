#include <memory>
#include <utility>
#include <vector>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/ensemble_survey.hpp"
#include "cli/inspect/operator_commands.hpp"
#include "cli/inspect/write_probe.hpp"

// `zkr status`: the role of each server, and whether they have a quorum.
namespace zkr::cli {
namespace {

constexpr const char* status_footer =
    R"(Queries each server in HOSTS, or in --servers, with the four-letter command srvr, and compares the list with the
ensemble's own configuration. The table includes voters that the list lacks. The last line says whether the ensemble
has a quorum. If requests are waiting on a server, the command also tests whether the ensemble commits writes.

The exit status is 0 if there is a quorum with a leader, or a standalone server. If the list names only one server,
that server must be the leader. The exit status is 1 otherwise, if writes stall, and if the quorum is unknown.

Examples:
  zkr status zk1,zk2,zk3)";

std::vector<testing::member_status> status_rows(const ensemble_survey& survey) {
  std::vector<testing::member_status> rows;
  rows.reserve(survey.servers.size());
  for (const auto& one : survey.servers) rows.push_back(one.shown_status());
  return rows;
}

nlohmann::ordered_json status_json(const ensemble_survey& survey) {
  auto all = member_json(survey.members());
  all["members"] = member_json_rows(status_rows(survey), survey.lags());
  for (std::size_t i = 0; i < survey.servers.size(); ++i) {
    const auto& one = survey.servers[i];
    auto& row = all["members"][i];
    if (one.identity.id && !one.presumed) row["id"] = *one.identity.id;
    row["listed"] = one.listed;
    if (!survey.config.servers.empty()) row["relation"] = to_string(one.relation);
  }
  all["verdict"] = survey.verdict();
  all["quorum"] = quorum_json(survey.quorum());
  all["notes"] = survey.notes();
  return all;
}

std::string status_text(const ensemble_survey& survey) {
  auto text = member_rows(status_rows(survey), survey.lags());
  for (const auto& note : survey.notes()) text += printable(note) + '\n';
  return text + printable(survey.verdict()) + '\n';
}

int show_status(const connection_settings& with, const std::string& hosts, bool as_json) {
  const auto named = named_servers(with, hosts, "status");
  if (!named) return exit_status::usage;
  auto listed = query_states(with, *named);
  // If the list has a single server, fail unless it is the leader. Scripts use the exit status to find the leader.
  const bool is_lone_follower = listed.size() == 1 && !testing::judge({listed.front().state.status}).leader;
  auto survey = survey_ensemble(with, std::move(listed));
  if (writes_may_stall(survey)) probe_writes(with, survey);
  const int printed = as_json ? print_json(status_json(survey)) : print_raw(status_text(survey));
  const bool healthy = survey.quorum() == quorum_state::present && testing::judge(survey.members()).leader;
  return healthy && !is_lone_follower ? printed : exit_status::failure;
}

}  // namespace

void add_status_command(CLI::App& app, command_line& line) {
  struct arguments {
    std::string hosts;
    bool json = false;
  };
  auto* command =
      app.add_subcommand("status", "Show the role and the lag of each server, and whether there is a quorum");
  const auto given = std::make_shared<arguments>();
  add_hosts(*command, given->hosts);
  command->add_flag("--json", given->json, "Print JSON");
  command->footer(status_footer);
  line.on(command, [&line, given] { return show_status(line.with, given->hosts, given->json); });
}

}  // namespace zkr::cli

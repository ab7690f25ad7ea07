#include "cli/inspect/session_survey.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <map>

namespace zkr::cli {
namespace {

using testing::member_role;

std::string joined(const std::vector<std::string>& names) { return fmt::format("{}", fmt::join(names, ", ")); }

std::string how_to_allow(const std::vector<std::string>& names, std::string_view what, std::string_view word) {
  return fmt::format("cannot list {} on {}: add {} to 4lw.commands.whitelist in zoo.cfg, and restart {}", what,
                     joined(names), word, names.size() == 1 ? "the server" : "the servers one at a time");
}

bool is_leading(const server_state& server) {
  return server.status.role == member_role::leader || server.status.role == member_role::standalone;
}

/// The indices of the servers that are serving. The leader comes first, because only it knows when sessions expire.
std::vector<std::size_t> leader_first(const std::vector<server_state>& states) {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < states.size(); ++i) {
    if (states[i].serves()) found.insert(is_leading(states[i]) ? found.begin() : found.end(), i);
  }
  return found;
}

}  // namespace

const surveyed_session* session_survey::find(std::int64_t id) const {
  const auto found = std::find_if(sessions.begin(), sessions.end(), [id](const auto& one) { return one.id == id; });
  return found == sessions.end() ? nullptr : &*found;
}

session_survey survey_sessions(const std::vector<known_server>& servers, time_point until) {
  session_survey survey;
  const auto timeout = until - boot_clock::now();
  std::map<std::int64_t, surveyed_session> by_id;
  std::vector<server_state> states;
  std::vector<std::string> forbidding;
  const auto replies = query_servers(servers, {"srvr", "cons"}, until);
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const auto& name = servers[i].name;
    states.push_back(read_state(servers[i], replies[i][0]));
    const auto& cons = replies[i][1];
    if (cons.forbidden()) {
      forbidding.push_back(name);
    } else if (cons.not_serving()) {
      survey.problems.push_back(name + " is not serving because it is not part of a quorum");
    } else if (const auto problem = connections_problem(states.back(), cons); !problem.empty()) {
      survey.problems.push_back(fmt::format("{}: {}", name, problem));
    } else {
      survey.told = true;
      for (auto& one : read_connections(cons.text)) {
        auto& known = by_id[one.session];
        // A client that has moved may still be listed by its previous server for a moment.
        if (known.id != 0 && known.connection.since_ms > one.since_ms) continue;
        known.id = one.session;
        known.server = name;
        known.connection = std::move(one);
      }
      continue;
    }
    survey.untold.push_back(name);
  }
  if (!forbidding.empty()) survey.problems.push_back(how_to_allow(forbidding, "the connections", "cons"));

  forbidding.clear();
  for (const auto i : leader_first(states)) {
    // Use a new deadline, because a stalled server may have used up the deadline for cons.
    const auto dump = query_servers({servers[i]}, {"dump"}, deadline_after(boot_clock::now(), timeout)).front().front();
    if (dump.forbidden()) forbidding.push_back(servers[i].name);
    const auto reported = read_sessions(dump.text);
    if (!dump.problem.empty() || !reported.understood) continue;
    survey.told = survey.told_owners = true;
    survey.leader_told = is_leading(states[i]);
    for (const auto& [id, known] : reported.by_id) {
      by_id[id].id = id;
      by_id[id].known = known;
    }
    break;
  }
  if (!survey.told_owners && !forbidding.empty()) {
    survey.problems.push_back(how_to_allow(forbidding, "disconnected sessions and ephemeral znodes", "dump"));
  } else if (!survey.told_owners && survey.told) {
    survey.problems.emplace_back(
        "cannot list disconnected sessions and ephemeral znodes: no server answered dump in a known format");
  }

  for (auto& [id, one] : by_id) survey.sessions.push_back(std::move(one));
  const auto since = [](const surveyed_session& one) {
    return one.server.empty() ? std::numeric_limits<std::int64_t>::max() : one.connection.since_ms.value_or(0);
  };
  std::stable_sort(survey.sessions.begin(), survey.sessions.end(),
                   [&since](const auto& a, const auto& b) { return since(a) < since(b); });
  return survey;
}

}  // namespace zkr::cli

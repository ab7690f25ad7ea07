#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/inspect/ensemble_survey.hpp"

// The conclusions from a survey. ensemble_survey.cpp collects the facts.
namespace zkr::cli {
namespace {

bool is_reachable(const surveyed_server& one) {
  return one.state.serves() ||
         (one.state.status.role == testing::member_role::unknown && !one.server.addresses.empty());
}

}  // namespace

const char* to_string(server_relation relation) noexcept {
  switch (relation) {
    case server_relation::alias: return "alias";
    case server_relation::removed: return "removed";
    case server_relation::foreign: return "foreign";
    case server_relation::unmatched: return "unmatched";
    case server_relation::member: break;
  }
  return "member";
}

testing::member_status surveyed_server::shown_status() const {
  auto status = state.status;
  if (in_sync) status.problem += "; the leader reports that it is in sync";
  return status;
}

std::string surveyed_server::trouble() const {
  if (!state.status.problem.empty()) return fmt::format("{}: {}", server.name, shown_status().problem);
  return server.name + " is not serving because it is not part of a quorum";
}

std::vector<testing::member_status> ensemble_survey::members() const {
  using testing::member_role;
  std::vector<const surveyed_server*> counted;
  std::vector<testing::member_status> statuses;
  // If no host name was resolved, every role counts as unknown, because the fault may be in this host's DNS.
  const bool resolved = std::any_of(servers.begin(), servers.end(), [](const auto& one) { return one.state.located; });
  for (const auto& one : servers) {
    if (one.relation != server_relation::member) continue;
    counted.push_back(&one);
    auto& status = statuses.emplace_back(one.state.status);
    if (const auto* entry = one.identity.id ? config.find(*one.identity.id) : nullptr) status.votes = entry->votes;
    if (one.in_sync) status.role = member_role::follower;
    if (!resolved) status.role = member_role::unknown;
  }
  if (testing::judge(statuses).serving == 0 || quorum_of(statuses) != quorum_state::lost) return statuses;

  // The count says that the quorum is lost, but a server is still serving, so the count may be wrong. Mark the servers that are
  // not serving as unknown. A server keeps its role only if it is certainly down and the votes can be counted.
  const bool countable = config.servers.empty() ? sessions_stall : !config.weighted;
  for (std::size_t i = 0; i < counted.size(); ++i) {
    const auto& one = *counted[i];
    const bool answered = one.state.silent || one.state.status.role == member_role::not_serving;
    const bool is_down = answered || (one.listed && !one.presumed);
    if (!one.state.serves() && !one.in_sync && !(countable && is_down)) statuses[i].role = member_role::unknown;
  }
  return statuses;
}

quorum_state ensemble_survey::quorum() const {
  if (writes_stall) return quorum_state::lost;
  const auto counted = quorum_of(members());
  // Without the configuration, the count may include servers that do not vote. Distrust such a count if no session could be
  // opened, because opening a session needs a quorum.
  return counted == quorum_state::present && sessions_stall && config.servers.empty() ? quorum_state::unknown : counted;
}

lag_list ensemble_survey::lags() const {
  std::vector<testing::member_status> statuses;
  statuses.reserve(servers.size());
  for (const auto& one : servers) {
    statuses.push_back(one.relation == server_relation::foreign ? testing::member_status() : one.state.status);
  }
  return member_lags(statuses);
}

std::string ensemble_survey::verdict(std::string_view label) const {
  const auto counted = members();
  if (writes_stall && counted.size() == 1) return "no writes: the server is running, but commits no write in time";
  if (writes_stall) {
    return fmt::format("no writes: {} of {} servers report that they are serving, but they commit no write in time",
                       testing::judge(counted).serving, counted.size());
  }
  if (quorum() == quorum_of(counted))
    return member_verdict(counted, !config.servers.empty() || counted.size() == 1, label);
  return "quorum unknown: servers report that they are serving, but none of them opened a session in time";
}

std::vector<std::string> ensemble_survey::notes() const {
  std::vector<std::string> found;
  for (const auto& one : servers) {
    if (auto note = list_note(one); !note.empty()) found.push_back(std::move(note));
  }
  if (!membership_problem.empty()) found.push_back(membership_problem);
  return found;
}

std::string ensemble_survey::list_note(const surveyed_server& server) const {
  const auto& name = server.server.name;
  const auto id = server.identity.id.value_or(0);
  switch (server.relation) {
    case server_relation::alias:
      if (load_balancer) return {};
      if (server.same_as == name) return name + " appears twice in the server list";
      return fmt::format("{} is the same server as {}", name, server.same_as);
    case server_relation::removed: return fmt::format("{} (server.{}) is no longer a member of the ensemble", name, id);
    case server_relation::foreign: return name + " belongs to another ensemble";
    case server_relation::unmatched: return name + " is not in the ensemble's configuration";
    case server_relation::member: break;
  }
  if (server.listed || load_balancer) return {};
  const auto key = fmt::format("server.{}", id);
  return "the server list lacks the voter " + (name == key ? key : fmt::format("{} ({})", name, key));
}

std::vector<known_server> ensemble_survey::serving() const {
  std::vector<known_server> found;
  for (const auto& one : servers) {
    if (one.state.serves() && one.is_distinct() && one.relation != server_relation::foreign)
      found.push_back(one.server);
  }
  return found;
}

std::vector<known_server> ensemble_survey::reachable() const {
  std::vector<known_server> found;
  for (const auto& one : servers) {
    if (is_reachable(one) && one.is_distinct() && one.relation != server_relation::foreign) found.push_back(one.server);
  }
  return found;
}

std::vector<std::string> ensemble_survey::gaps() const {
  std::vector<std::string> found;
  for (const auto& one : servers) {
    if (one.relation == server_relation::foreign) found.push_back(list_note(one));
    if (!is_reachable(one) && one.is_distinct()) found.push_back(one.trouble());
  }
  if (!membership_problem.empty()) found.push_back(membership_problem);
  return found;
}

}  // namespace zkr::cli

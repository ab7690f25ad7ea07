#include "cli/inspect/write_probe.hpp"

#include <algorithm>
#include <future>
#include <utility>
#include <vector>

#include "cli/inspect/operator_commands.hpp"

namespace zkr::cli {
namespace {

result<void> commit_nothing(const connection_settings& with, const known_server& server) {
  const auto timeout = with.timeout.value_or(default_query_timeout);
  auto session = open_probe_session(with, server, timeout);
  if (!session) return std::move(session).error();
  // Send a transaction too, because with localSessionsEnabled a session opens without any write. The servers log the
  // transaction even if they reject it.
  transaction nothing;
  nothing.check("/");
  const auto done = session->commit(std::move(nothing));
  return done ? result<void>() : done.error();
}

/// Returns the error of each server, or nothing if one of them has committed the write.
std::vector<error> failures_to_commit(const connection_settings& with, const std::vector<known_server>& servers) {
  std::vector<std::future<result<void>>> pending;
  pending.reserve(servers.size());
  for (const auto& one : servers) {
    pending.push_back(std::async(std::launch::async, [&with, &one] { return commit_nothing(with, one); }));
  }
  std::vector<error> failures;
  for (auto& one : pending) {
    const auto done = one.get();
    if (done) return {};
    failures.push_back(done.error());
  }
  return failures;
}

bool has_applied_beyond(const connection_settings& with, const std::vector<known_server>& servers, std::int64_t zxid) {
  const auto replies = query_servers(servers, {"srvr"}, answers_until(with));
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (read_state(servers[i], replies[i].front()).status.zxid > zxid) return true;
  }
  return false;
}

}  // namespace

void probe_writes(const connection_settings& with, ensemble_survey& survey) {
  std::vector<known_server> members;
  std::int64_t zxid = 0;
  for (const auto& one : survey.servers) {
    if (one.relation != server_relation::member || !one.state.serves()) continue;
    members.push_back(one.server);
    zxid = std::max(zxid, one.state.status.zxid);
  }
  if (members.empty() || survey.quorum() == quorum_state::lost) return;
  std::vector<error> failures;
  // Try one server first, so that the probe opens only one session on a healthy ensemble.
  for (const auto& servers : {std::vector{members.front()}, members}) {
    failures = failures_to_commit(with, servers);
    // The probe can fail for reasons of its own, such as wrong credentials. The zxid then shows whether writes commit.
    if (failures.empty() || has_applied_beyond(with, members, zxid)) return;
  }
  survey.writes_stall =
      std::any_of(failures.begin(), failures.end(), [](const error& one) { return one.code() == errc::timed_out; });
  if (!survey.writes_stall) survey.write_problem = failures.front().message();
}

bool writes_may_stall(const ensemble_survey& survey) {
  return survey.sessions_stall || std::any_of(survey.servers.begin(), survey.servers.end(),
                                              [](const auto& one) { return one.state.outstanding.value_or(0) > 0; });
}

}  // namespace zkr::cli

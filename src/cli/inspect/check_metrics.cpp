#include "cli/inspect/check_metrics.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/common/text.hpp"
#include "cli/inspect/certificate_expiry.hpp"
#include "cli/inspect/gauge_list.hpp"

namespace zkr::cli {
namespace {

/// A value that is not known is NaN. Leaving its series out would restart the `for` period of every alert that uses it.
template <typename Number>
std::string value_or_nan(bool known, Number value) {
  return known ? fmt::to_string(value) : "NaN";
}

void add_ensemble_gauges(const ensemble_survey& survey, gauge_list& gauges) {
  const auto members = survey.members();
  const auto together = testing::judge(members);
  // A single server that is down says nothing about the others.
  const auto quorum = members.size() == 1 && together.serving == 0 ? quorum_state::unknown : survey.quorum();
  gauges.add("zkr_ensemble_quorum", "1 if the ensemble has a quorum that commits writes, otherwise 0", {},
             value_or_nan(quorum != quorum_state::unknown, quorum == quorum_state::present ? 1 : 0));
  gauges.add("zkr_ensemble_leaders", "Servers that report being the leader or standalone", {}, together.leaders);
  // Without the configuration, a server that is not serving may be an observer.
  const bool knows_voters = !survey.config.servers.empty() || together.voters == together.serving_voters;
  gauges.add("zkr_ensemble_voters", "Voting servers", {}, value_or_nan(knows_voters, together.voters));
  gauges.add("zkr_ensemble_serving_voters", "Voting servers that are known to be serving", {}, together.serving_voters);
  const auto count = [&survey](auto holds) {
    return value_or_nan(!survey.config.servers.empty(),
                        std::count_if(survey.servers.begin(), survey.servers.end(), holds));
  };
  gauges.add("zkr_ensemble_listed_nonmembers", "Servers in the server list that are not members of the ensemble", {},
             count([](const auto& one) { return one.is_distinct() && one.relation != server_relation::member; }));
  gauges.add("zkr_ensemble_unlisted_voters", "Voting servers that the server list lacks", {},
             count([&survey](const auto& one) { return !one.listed && !survey.load_balancer; }));
  const bool unexamined = std::any_of(survey.servers.begin(), survey.servers.end(), [](const auto& one) {
    return one.state.status.role == testing::member_role::unknown && !one.in_sync;
  });
  gauges.add("zkr_check_complete", "1 if every server and the membership could be examined, otherwise 0", {},
             unexamined || !survey.membership_problem.empty() || survey.quorum() == quorum_state::unknown ? 0 : 1);
}

void add_server_gauges(const surveyed_server& one, std::optional<std::int64_t> lag, gauge_list& gauges) {
  const auto& state = one.state;
  const auto& status = state.status;
  const auto server = metric_label("server", one.server.name);
  gauges.add("zkr_server_info", "The role and the version of a server",
             fmt::format("{},{},{}", server, metric_label("role", to_string(status.role)),
                         metric_label("version", status.version)),
             1);
  gauges.add("zkr_server_serving", "1 if a server is known to be serving clients, otherwise 0", server,
             state.serves() || one.in_sync ? 1 : 0);
  // The metrics of a server with two names count only once.
  const bool known = state.serves() && one.is_distinct();
  const bool leads = status.role == testing::member_role::leader || status.role == testing::member_role::standalone;
  gauges.add("zkr_server_lag_transactions", "Transactions by which a server lags behind the leader", server,
             value_or_nan(known && (lag || leads), lag.value_or(0)));
  gauges.add("zkr_server_average_latency_seconds", "Average request latency since a server started", server,
             value_or_nan(known && state.average_ms, state.average_ms.value_or(0) / 1000));
  gauges.add("zkr_server_outstanding_requests", "Requests that are waiting for a reply", server,
             value_or_nan(known && state.outstanding, state.outstanding.value_or(0)));
  gauges.add("zkr_server_connections", "Client connections", server, value_or_nan(known, status.connections));
  gauges.add("zkr_server_znodes", "Znodes on a server", server, value_or_nan(known, status.nodes));
}

}  // namespace

std::string prometheus_text(const ensemble_survey& survey, int plugin_status) {
  gauge_list gauges;
  gauges.add("zkr_check_status", "The verdict of zkr check: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN", {}, plugin_status);
  gauges.add("zkr_check_timestamp_seconds", "When zkr check ran", {}, std::time(nullptr));
  add_ensemble_gauges(survey, gauges);
  const auto lags = survey.lags();
  std::set<std::string_view> names;
  for (std::size_t i = 0; i < survey.servers.size(); ++i) {
    if (names.insert(survey.servers[i].server.name).second) add_server_gauges(survey.servers[i], lags[i], gauges);
  }
  for (const auto& one : certificates_of(survey.servers)) {
    gauges.add("zkr_certificate_expiry_timestamp_seconds", "When the first certificate of a chain expires",
               fmt::format("{},{}", metric_label("owner", one.server.empty() ? "client" : one.server),
                           metric_label("subject", one.expiry.subject)),
               one.expiry.expires);
  }
  return gauges.text();
}

}  // namespace zkr::cli

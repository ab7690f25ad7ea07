#include "cli/inspect/server_activity.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"
#include "ensemble/member_answer.hpp"

namespace zkr::cli {
namespace {

constexpr std::size_t commands_per_query = 3;

/// Returns the sum of two metrics of mntr, such as those for reads and for updates.
std::optional<double> sum(const named_values& of, std::string_view one, std::string_view other) {
  const auto a = value_of(of, one);
  const auto b = value_of(of, other);
  return a && b ? std::optional(*a + *b) : std::nullopt;
}

double seconds(duration span) { return std::chrono::duration<double>(span).count(); }

std::string whole(std::optional<double> value) { return value ? fmt::format("{:.0f}", *value) : "-"; }
template <typename Number>
std::string shown(const std::optional<Number>& value) {
  return value ? fmt::format("{}", *value) : "-";
}

/// Returns the recent latency, or else the average since the start, marked with "~".
std::string latency_of(const server_activity& one) {
  if (one.latency_ms) return fmt::format("{:.1f}", *one.latency_ms);
  return one.now.average_ms ? fmt::format("~{:.1f}", *one.now.average_ms) : "-";
}

std::string lines_of_servers(const ensemble_survey& survey, const std::vector<server_activity>& servers) {
  const auto lags = survey.lags();
  text_table table(
      {"SERVER", "ROLE", ">REQ/S", ">LATENCY", ">MAX", ">OUTSTANDING", ">CLIENTS", ">LAG", ">WATCHES", ">NODES"});
  std::string problems;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const auto& one = servers[i];
    const auto& status = one.now.status;
    if (one.now.serves()) {
      table.add({status.address, to_string(status.role), whole(one.requests), latency_of(one),
                 shown(one.now.longest_ms), shown(one.now.outstanding), std::to_string(status.connections),
                 shown(lags[i]), whole(one.watches), std::to_string(status.nodes)});
    } else {
      table.add({printable(status.address), to_string(status.role)});
      if (!status.problem.empty())
        problems += fmt::format("{}: {}\n", printable(status.address), printable(status.problem));
    }
  }
  for (const auto& note : survey.notes()) problems += printable(note) + '\n';
  return printable(survey.verdict()) + "\n\n" + table.text() + problems;
}

std::string lines_of_clients(const std::vector<server_activity>& servers, std::size_t lines) {
  struct row {
    const server_activity::client* client;
    const std::string* server;
  };
  std::vector<row> rows;
  bool told = false;
  for (const auto& one : servers) {
    told = told || one.tells_connections;
    for (const auto& client : one.clients) rows.push_back({&client, &one.now.status.address});
  }
  if (!told) return "to see the clients, add cons to 4lw.commands.whitelist in zoo.cfg\n";
  const auto shown_rows = std::min(lines > 0 ? lines - 1 : 0, rows.size());
  std::partial_sort(rows.begin(), rows.begin() + static_cast<std::ptrdiff_t>(shown_rows), rows.end(),
                    [](const row& a, const row& b) {
                      const auto rank = [](const row& one) {
                        return std::pair(-one.client->requests, one.client->connection.session);
                      };
                      return rank(a) < rank(b);
                    });
  rows.resize(shown_rows);
  text_table table({">SESSION", "CLIENT", "SERVER", ">REQ/S", ">LATENCY", "LAST"});
  for (const auto& [client, server] : rows) {
    const auto& connection = client->connection;
    table.add({hex(connection.session), printable(connection.client), *server, fmt::format("{:.0f}", client->requests),
               fmt::format("~{:.1f}", connection.average_ms), printable(connection.last_operation)});
  }
  return table.text();
}

}  // namespace

void activity_follower::ask_again(time_point until) {
  if (!asking_ && !out_of_reach_)
    asking_.emplace(server_.target(), std::vector<std::string_view>{"srvr", "mntr", "cons"}, until);
}

void activity_follower::look_up_again() {
  const auto named = servers_in(server_.name);
  if (!named || !needs_lookup(named->front())) return;
  if (!lookup_) lookup_.emplace(named->front().host);
  const auto found = lookup_->peek();
  if (!found) return;
  if (!found->addresses.empty()) server_.addresses = found->addresses;
  lookup_.reset();
}

bool activity_follower::take_in() {
  if (!asking_ || !asking_->done()) return false;
  const auto& replies = asking_->replies();
  server_activity next;
  next.now = read_state(server_, replies[0]);
  sample current{.at = boot_clock::now()};
  if (next.now.serves()) {
    const auto figures = read_values(replies[1].text, '\t');
    next.watches = value_of(figures, "zk_watch_count");
    current.received = next.now.received;
    current.spent_ms = sum(figures, "zk_sum_readlatency", "zk_sum_updatelatency");
    current.finished = sum(figures, "zk_cnt_readlatency", "zk_cnt_updatelatency");
    next.tells_connections = connections_problem(next.now, replies[2]).empty();
    for (auto& one : read_connections(replies[2].text)) {
      current.connections[{one.session, one.client}] = one.received;
      next.clients.push_back({std::move(one), 0});
    }
  }
  const double span = before_ ? seconds(current.at - before_->at) : 0;
  // A restarted server counts from 0 again.
  if (span > 0 && current.received && before_->received && *current.received >= *before_->received) {
    // Apache's server also counts our four-letter commands as requests.
    const auto& srvr = replies[0].text;
    const bool counts_words = srvr.find("-zkrecipes") == std::string::npos && !testing::is_from_keeper(srvr);
    const auto ours = static_cast<std::int64_t>(counts_words ? commands_per_query : 0);
    next.requests =
        static_cast<double>(std::max<std::int64_t>(0, *current.received - *before_->received - ours)) / span;
  }
  if (span > 0 && current.finished && before_->finished && *current.finished > *before_->finished && current.spent_ms &&
      before_->spent_ms) {
    next.latency_ms = (*current.spent_ms - *before_->spent_ms) / (*current.finished - *before_->finished);
  }
  for (auto& [connection, requests] : next.clients) {
    if (span <= 0) break;
    const auto former = before_->connections.find({connection.session, connection.client});
    const auto received = former == before_->connections.end() ? 0 : former->second;
    requests = static_cast<double>(std::max<std::int64_t>(0, connection.received - received)) / span;
  }
  if (next.now.status.role == testing::member_role::unreachable && !next.now.silent) look_up_again();
  before_ = std::move(current);
  last_ = std::move(next);
  asking_.reset();
  return true;
}

std::string activity_text(ensemble_survey survey, const std::vector<server_activity>& servers, std::size_t lines) {
  for (std::size_t i = 0; i < servers.size(); ++i) {
    auto& one = survey.servers[i];
    // The survey is older than the states, so its other results may no longer hold.
    if (one.state.serves() != servers[i].now.serves()) survey.sessions_stall = false;
    one.in_sync = false;
    one.state = servers[i].now;
  }
  auto text = lines_of_servers(survey, servers) + '\n';
  const auto used = static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
  return text + lines_of_clients(servers, lines > used ? lines - used : 0);
}

}  // namespace zkr::cli

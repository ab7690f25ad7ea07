#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"
#include "cli/inspect/ensemble_survey.hpp"
#include "cli/inspect/operator_commands.hpp"
#include "cli/inspect/terminal_screen.hpp"
#include "ensemble/host_lookup.hpp"
#include "ensemble/member_answer.hpp"

// `zkr top` shows the live activity of servers and clients.
namespace zkr::cli {
namespace {

/// A server's activity between its last two replies.
struct server_activity {
  server_state now;
  std::optional<double> requests;    ///< Requests per second.
  std::optional<double> latency_ms;  ///< The average in this interval. Unset if the server does not report it.
  std::optional<double> watches;
  bool tells_connections = false;
  struct client {
    client_connection connection;
    double requests = 0;  ///< Requests per second.
  };
  std::vector<client> clients;
};

/// Polls one server, and computes rates from consecutive samples.
class activity_follower {
 public:
  explicit activity_follower(const surveyed_server& surveyed)
      : server_(surveyed.server), out_of_reach_(!surveyed.listed && server_.addresses.empty()) {
    last_.now = surveyed.state;
  }

  /// Starts the next query, unless the previous one is still in flight.
  void ask_again(time_point until);
  /// Returns the query in flight, or null.
  [[nodiscard]] four_letter_query* asking() { return asking_ ? &*asking_ : nullptr; }
  /// Processes the replies if they have arrived. @return whether they have.
  bool process_replies();

  [[nodiscard]] const known_server& server() const noexcept { return server_; }
  [[nodiscard]] const server_activity& last() const noexcept { return last_; }

 private:
  struct sample {
    time_point at{};
    std::optional<std::int64_t> received = std::nullopt;
    std::optional<double> spent_ms = std::nullopt;  ///< The total latency of all requests since the start.
    std::optional<double> finished = std::nullopt;  ///< The number of those requests.
    std::map<std::pair<std::int64_t, std::string>, std::int64_t> connections =
        {};  ///< Requests received, by session and client.
  };

  /// Resolves the name again, because a restarted server may have a new address.
  void look_up_again();

  known_server server_;
  bool out_of_reach_;  ///< It is an unlisted voter whose address is not known, so it is never queried.
  std::optional<testing::host_lookup> lookup_;
  std::optional<four_letter_query> asking_;
  std::optional<sample> before_;
  server_activity last_;
};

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

bool activity_follower::process_replies() {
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

/// Returns a table of the servers, followed by a table of the busiest clients.
/// @param survey  Has one entry for each element of `servers`. The newer states in `servers` replace those in the survey.
/// @param lines   The maximum number of lines.
std::string activity_text(ensemble_survey survey, const std::vector<server_activity>& servers, std::size_t lines) {
  for (std::size_t i = 0; i < servers.size(); ++i) {
    auto& one = survey.servers[i];
    // Discard the findings of the survey that the newer states may have made obsolete.
    if (one.state.serves() != servers[i].now.serves()) survey.sessions_stall = false;
    one.in_sync = false;
    one.state = servers[i].now;
  }
  auto text = lines_of_servers(survey, servers) + '\n';
  const auto used = static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
  return text + lines_of_clients(servers, lines > used ? lines - used : 0);
}

constexpr const char* top_footer =
    R"(Press q or Ctrl-C to exit. With --count, or if the output is not a terminal, the reports are printed one after the other.

The upper table shows the servers, and the lower table shows the busiest clients. REQ/S is the number of requests and
pings per second. LATENCY is the average latency in ms since the last refresh; a value that starts with ~ is the average
since the server or the connection started. MAX is the highest latency since the server started.

On Apache ZooKeeper, the current latency and the watches need the four-letter command mntr, and the clients need cons.
Allow them in zoo.cfg: 4lw.commands.whitelist=srvr,mntr,cons

Examples:
  zkr top zk1,zk2,zk3
  zkr top --interval 10s --count 6 > busy.txt)";

struct top_request {
  std::string hosts;
  duration interval = std::chrono::seconds(1);
  std::size_t count = 0;  ///< The number of reports, or 0 for no limit.
};

/// The number of lines in a report that is printed instead of shown full-screen.
constexpr std::size_t block_lines = 24;
/// The time between two comparisons of the server list with the ensemble's configuration.
constexpr duration survey_interval = std::chrono::seconds(30);

class top {
 public:
  top(const connection_settings& with, const top_request& asked, ensemble_survey survey)
      : with_(with), asked_(asked), timeout_(with.timeout.value_or(default_query_timeout)) {
    follow(std::move(survey));
    if (asked.count == 0 && terminal_screen::available()) display_.screen.emplace();
  }

  int run() {
    next_ = boot_clock::now();
    while (true) {
      if (boot_clock::now() >= next_) {
        if (!shown_ && !show()) return exit_status::failure;  // do not wait for a server that is late
        if (done()) return exit_status::ok;
        refresh_membership();
        for (auto& one : followers_) one.ask_again(boot_clock::now() + timeout_);
        next_ = std::max(next_ + asked_.interval, boot_clock::now());
        shown_ = false;
        ++rounds_;
      }
      if (const auto end = wait()) return *end;
      bool all = true;
      for (auto& one : followers_) {
        if (one.asking() != nullptr) one.asking()->resume();
        one.process_replies();
        all = all && one.asking() == nullptr;
      }
      if (all && !shown_ && !show()) return exit_status::failure;
      if (done()) return exit_status::ok;
    }
  }

 private:
  [[nodiscard]] bool done() const { return asked_.count > 0 && blocks_ == asked_.count; }

  void follow(ensemble_survey survey) {
    // Keep the existing activity_follower objects if possible, because a rate needs two samples.
    const auto is_same = [](const surveyed_server& a, const surveyed_server& b) {
      return a.server.name == b.server.name && (a.listed || a.server.addresses == b.server.addresses);
    };
    const auto& now = survey.servers;
    if (!std::equal(now.begin(), now.end(), survey_.servers.begin(), survey_.servers.end(), is_same)) {
      followers_.clear();
      for (const auto& one : now) followers_.emplace_back(one);
    }
    survey_ = std::move(survey);
    next_survey_ = boot_clock::now() + survey_interval;
  }

  /// Compares the server list with the ensemble's configuration again from time to time, without holding up the display.
  void refresh_membership() {
    if (!surveying_.valid() && boot_clock::now() >= next_survey_) {
      std::vector<surveyed_server> listed;
      for (std::size_t i = 0; i < followers_.size(); ++i) {
        if (survey_.servers[i].listed) listed.push_back({followers_[i].server(), followers_[i].last().now});
      }
      surveying_ = std::async(std::launch::async, survey_ensemble, with_, std::move(listed));
    }
    if (!surveying_.valid() || surveying_.wait_for(duration::zero()) != std::future_status::ready) return;
    auto survey = surveying_.get();
    // During an outage no server reports the membership, so the last known one stays.
    const bool forgets = survey.config.servers.empty() && !survey_.config.servers.empty();
    follow(forgets ? survey_ : std::move(survey));
  }

  /// Waits for the next event. @return the exit status, if the command has to end.
  std::optional<int> wait() {
    std::vector<pollfd> awaited;
    auto until = next_;
    for (auto& one : followers_) {
      if (one.asking() == nullptr) continue;
      awaited.push_back(one.asking()->awaited());
      until = std::min(until, one.asking()->deadline());
    }
    return display_.wait(std::move(awaited), until, [this] { return text(terminal_screen::size().rows); });
  }

  bool show() {
    if (rounds_ == 0) return true;
    shown_ = true;
    if (display_.screen) return display_.screen->show(text(terminal_screen::size().rows));
    if (rounds_ == 1) return true;  // a rate needs two samples
    ++blocks_;
    return print_raw((blocks_ == 1 ? "" : "\n") + text(block_lines)) == exit_status::ok;
  }

  [[nodiscard]] std::string text(std::size_t lines) const {
    std::vector<server_activity> all;
    for (const auto& one : followers_) all.push_back(one.last());
    const auto now = utc(static_cast<std::int64_t>(std::time(nullptr)) * 1000);
    return fmt::format("{}Z  {}", now.substr(0, now.find('.')), activity_text(survey_, all, lines));
  }

  const connection_settings& with_;
  const top_request& asked_;
  const duration timeout_;
  live_display display_;
  ensemble_survey survey_;
  std::future<ensemble_survey> surveying_;
  time_point next_survey_{};
  std::vector<activity_follower> followers_;  ///< One for each server of `survey_`.
  time_point next_{};                         ///< When the next round of queries starts.
  std::size_t rounds_ = 0;                    ///< The number of rounds of queries.
  std::size_t blocks_ = 0;                    ///< The number of reports printed.
  bool shown_ = true;                         ///< The results of this round have been shown.
};

int run_top(const connection_settings& with, const top_request& asked) {
  const auto named = named_servers(with, asked.hosts, "top");
  if (!named) return exit_status::usage;
  return top(with, asked, survey_ensemble(with, query_states(with, *named))).run();
}

}  // namespace

void add_top_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("top", "Show the activity of servers and clients, refreshed continuously");
  const auto asked = std::make_shared<top_request>();
  add_hosts(*command, asked->hosts);
  add_duration(*command, "--interval", &asked->interval, "Time between refreshes (default: 1s)");
  add_integer(*command, "--count", asked->count, 1, 1'000'000'000, "Print N reports and exit");
  command->footer(top_footer);
  line.on(command, [&line, asked] { return run_top(line.with, *asked); });
}

}  // namespace zkr::cli

#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/inspect/ensemble_survey.hpp"
#include "ensemble/host_lookup.hpp"

namespace zkr::cli {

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
  bool take_in();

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

/// Returns a table of the servers, followed by a table of the busiest clients.
/// @param survey  The membership. Its servers correspond to `servers`, whose states replace theirs.
/// @param lines   The maximum number of lines.
[[nodiscard]] std::string activity_text(ensemble_survey survey, const std::vector<server_activity>& servers,
                                        std::size_t lines);

}  // namespace zkr::cli

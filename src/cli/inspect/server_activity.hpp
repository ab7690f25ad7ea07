#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/inspect/ensemble_survey.hpp"
#include "ensemble/host_lookup.hpp"

namespace zkr::cli {

/// What a server was doing between its last two answers.
struct server_activity {
  server_state now;
  std::optional<double> requests;    ///< A second.
  std::optional<double> latency_ms;  ///< Of the requests of that time; unset where the server does not tell.
  std::optional<double> watches;
  bool tells_connections = false;
  struct client {
    client_connection connection;
    double requests = 0;  ///< A second.
  };
  std::vector<client> clients;
};

/// Asks one server again and again, and compares.
class activity_follower {
 public:
  explicit activity_follower(const surveyed_server& surveyed)
      : server_(surveyed.server), out_of_reach_(!surveyed.listed && server_.addresses.empty()) {
    last_.now = surveyed.state;
  }

  /// The next question. Where the last one has no answer yet, it goes on.
  void ask_again(time_point until);
  /// Unset: has nothing to ask at present.
  [[nodiscard]] four_letter_query* asking() { return asking_ ? &*asking_ : nullptr; }
  /// Takes in the answers where they are there. @return whether they are.
  bool take_in();

  [[nodiscard]] const known_server& server() const noexcept { return server_; }
  [[nodiscard]] const server_activity& last() const noexcept { return last_; }

 private:
  struct sample {
    time_point at{};
    std::optional<std::int64_t> received = std::nullopt;
    std::optional<double> spent_ms = std::nullopt;  ///< On all requests since the start.
    std::optional<double> finished = std::nullopt;  ///< Their number.
    std::map<std::pair<std::int64_t, std::string>, std::int64_t> connections =
        {};  ///< Received, by session and client.
  };

  /// Looks its name up again: a server that was started anew may have another address.
  void look_up_again();

  known_server server_;
  bool out_of_reach_;  ///< It is an unlisted voter whose address is not known, so it is never queried.
  std::optional<testing::host_lookup> lookup_;
  std::optional<four_letter_query> asking_;
  std::optional<sample> before_;
  server_activity last_;
};

/// All servers as text: a table of them, and below it one of the busiest clients.
/// @param survey  The membership. Its servers correspond to `servers`, whose states replace theirs.
/// @param lines   The maximum number of lines.
[[nodiscard]] std::string activity_text(ensemble_survey survey, const std::vector<server_activity>& servers,
                                        std::size_t lines);

}  // namespace zkr::cli

#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/connection.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/ensemble_survey.hpp"
#include "zkrecipes/tree.hpp"

// `zkr doctor` checks an ensemble in steps, each in a file of its own.
namespace zkr::cli {

struct recipe_survey;

/// The findings of all steps.
class diagnosis {
 public:
  struct finding {
    std::string about;   ///< The server or znode that it concerns.
    std::string what;    ///< What is wrong.
    std::string advice;  ///< What to do. Following it must never let two processes hold one lock.
  };

  /// Adds a problem, which makes the command exit with status 1.
  void add(std::string about, std::string what, std::string advice) {
    problems_.push_back({std::move(about), std::move(what), std::move(advice)});
  }
  /// Adds a warning, which does not change the exit status.
  void warn(std::string about, std::string what, std::string advice) {
    warnings_.push_back({std::move(about), std::move(what), std::move(advice)});
  }
  /// Records what could not be checked, and why. If no problem is found, this makes the command exit with status 3.
  void skip(std::string what) { skipped_.push_back(std::move(what)); }

  /// Adds what is wrong with the recipes, and what could not be read.
  void add(const recipe_survey& survey);

  /// Returns one line for each finding, and a summary line that starts with `examined`.
  [[nodiscard]] std::string text(std::string_view examined) const;
  [[nodiscard]] nlohmann::ordered_json json() const;
  /// @param printed  The exit status of printing the findings.
  [[nodiscard]] int status(int printed) const;

  [[nodiscard]] const std::vector<std::string>& skipped() const noexcept { return skipped_; }

 private:
  std::vector<finding> problems_;
  std::vector<finding> warnings_;
  std::vector<std::string> skipped_;
};

/// What one server has reported about itself.
struct server_info {
  known_server server;
  server_state state;
  /// The ensemble's configuration. It lists no servers if this server is not a member or has not reported it.
  detail::published_config membership;
  named_values figures;        ///< The reply to mntr; empty if the server does not allow it.
  named_values configuration;  ///< The reply to conf; empty if the server does not allow it.
};

/// A session timeout below which holders can lose their locks needlessly.
struct timeout_bound {
  double ms = 0;
  std::string_view cause;

  friend bool operator<(const timeout_bound& a, const timeout_bound& b) { return a.ms < b.ms; }
};
/// Applies the rules of "Choosing a session timeout" in the manual to the settings of a server.
[[nodiscard]] timeout_bound shortest_timeout(const server_info& server);

/// The state that the steps share.
struct check_context {
  const connection_settings& with;
  duration timeout;  ///< The timeout of each step.
  std::vector<server_info> servers;
  bool complete = false;  ///< `servers` includes every server of the ensemble, and all of them are serving.
  std::optional<duration> negotiated = {};  ///< The shortest session timeout that a server has negotiated.

  /// The servers that are serving. Later steps leave out the others, so as not to wait for them again.
  [[nodiscard]] std::vector<known_server> answering() const {
    std::vector<known_server> found;
    for (const auto& one : servers) {
      if (one.state.serves()) found.push_back(one.server);
    }
    return found;
  }
};

/// Checks the server list, the membership, the quorum, writes, the certificates, and each server's version, data, lag, queue
/// and disk. Fills in `context.servers` and `context.complete`.
void examine_servers(check_context& context, ensemble_survey survey, unsigned certificate_days, diagnosis& found);
/// Checks the settings on which mutual exclusion depends.
void examine_lease_premises(const check_context& context, diagnosis& found);
/// Opens a session with each server, and checks session timeouts and clocks. Fills in `context.negotiated`.
void examine_sessions(check_context& context, diagnosis& found);

/// Warns if a holder with the client's settings would lose its lock while the ZooKeeper leader stalls, and suggests safe
/// settings. If the servers do not report their timing, the function assumes Apache's sample configuration, and says so in
/// the warning.
void examine_leader_outage(const check_context& context, diagnosis& found);

/// How fast a leader can be replaced after its host has failed.
struct failover_estimate {
  std::string text;
  nlohmann::ordered_json json;  ///< It is null if there is no estimate.
};
/// Times some writes, and advises a value for `takeover_after`.
[[nodiscard]] failover_estimate estimate_failover(const check_context& context, diagnosis& found);

/// Checks the sessions of the contenders among `znodes`.
void examine_contenders(const check_context& context, client& connection, const std::vector<tree_node>& znodes,
                        diagnosis& found);
/// Checks how much of its sequence counter each of `znodes` has used.
void examine_counters(const std::vector<tree_node>& znodes, diagnosis& found);
/// Warns if very many of `znodes` look like the paths of locks that are not in use.
void examine_idle_paths(const std::vector<tree_node>& znodes, diagnosis& found);
/// Warns of znodes that may be containers, which the server would delete with their data or ACL. `znodes` must be sorted,
/// and must include the ephemeral znodes.
void examine_containers(client& connection, const std::vector<tree_node>& znodes, diagnosis& found);

}  // namespace zkr::cli

#pragma once

#include <string>
#include <vector>

#include "cli/inspect/member_table.hpp"
#include "cli/inspect/server_identity.hpp"
#include "ensemble/data_comparison.hpp"

// Compares a server list with the ensemble's own configuration. All verdicts on an ensemble come from here.
namespace zkr::cli {

/// How a server relates to the ensemble.
enum class server_relation {
  member,     ///< It is in the configuration, or the configuration is not known.
  alias,      ///< It is another name of a server that the survey also contains.
  removed,    ///< Its server ID is not in the configuration. A removed server keeps serving until it is stopped.
  foreign,    ///< It belongs to another ensemble.
  unmatched,  ///< It did not report its ID, and every server of the configuration was found elsewhere.
};
[[nodiscard]] const char* to_string(server_relation relation) noexcept;

struct surveyed_server {
  known_server server;  ///< Has no addresses for a voter outside the server list that could not be queried.
  server_state state;
  server_identity identity = {};
  server_relation relation = server_relation::member;
  std::string same_as = {};  ///< The other name of an alias.
  bool listed = true;        ///< If false, it is a voter that the server list lacks.
  /// The server did not report its ID. The survey has guessed the ID by elimination.
  bool presumed = false;
  bool in_sync = false;  ///< It could not be examined, but the leader reports that all voters are in sync.

  /// False for an alias, whose state only repeats that of another entry.
  [[nodiscard]] bool is_distinct() const noexcept { return relation != server_relation::alias; }
  /// Whether `identity.config` may be stale. A leader serves /zookeeper/config from its snapshot, even if zoo.cfg has changed.
  [[nodiscard]] bool may_have_old_config() const noexcept {
    return identity.is_from_znode && state.status.role == testing::member_role::leader;
  }
  /// Returns its status for a table. The problem text also mentions if the leader reports the server as in sync.
  [[nodiscard]] testing::member_status shown_status() const;
  /// A sentence that says why it is not serving, or why that is not known.
  [[nodiscard]] std::string trouble() const;
};

struct ensemble_survey {
  std::vector<surveyed_server> servers;  ///< The listed servers in their order, and then the unlisted voters.
  detail::published_config config = {};  ///< Has no servers if the membership is not known.
  /// Why the server list could not be compared with the ensemble's configuration. It stays empty if all servers are down, or if
  /// the servers publish no configuration.
  std::string membership_problem = {};
  bool sessions_stall = false;  ///< No server has opened a session in time.
  bool load_balancer = false;   ///< The list is a single address that is not in the configuration.
  bool writes_stall = false;    ///< The servers report that they are serving, but commit nothing; see probe_writes().
  std::string write_problem = {};  ///< Why probe_writes() could not tell whether writes commit.

  /// The servers that count for the quorum, each once.
  [[nodiscard]] std::vector<testing::member_status> members() const;
  /// The quorum also counts as lost if writes stall.
  [[nodiscard]] quorum_state quorum() const;
  /// The lag of each entry of `servers`.
  [[nodiscard]] lag_list lags() const;
  /// One line, such as "quorum: all 3 servers are serving; the leader is zk1:2181". See member_verdict().
  [[nodiscard]] std::string verdict(std::string_view label = quorum_label) const;
  /// Returns a sentence that explains the mismatch between the server list and the ensemble for `server`, or "".
  [[nodiscard]] std::string list_note(const surveyed_server& server) const;
  /// Returns list_note() for each mismatched server, and `membership_problem` if that is set.
  [[nodiscard]] std::vector<std::string> notes() const;
  /// The distinct servers of this ensemble that are serving, including removed ones.
  [[nodiscard]] std::vector<known_server> serving() const;
  /// Returns serving(), plus the servers that responded without a role. Those may still answer other four-letter commands.
  [[nodiscard]] std::vector<known_server> reachable() const;
  /// Explains why querying only reachable() would miss a part of the ensemble, with one sentence for each reason.
  [[nodiscard]] std::vector<std::string> gaps() const;
};

/// Resolves the names and sends srvr to all servers at once. Each of the two steps waits at most for the timeout.
[[nodiscard]] std::vector<surveyed_server> query_states(const connection_settings& with,
                                                        const std::vector<transport::server_name>& named);

/// Identifies the `listed` servers, and examines the voters that they do not include. It takes several steps, each of
/// which waits at most for the timeout in `with`. A server that has not replied is not asked again.
[[nodiscard]] ensemble_survey survey_ensemble(const connection_settings& with, std::vector<surveyed_server> listed);

struct data_survey {
  testing::data_comparison comparison = {};
  bool digests_agree = false;                     ///< A majority has the same digest, and no server has another one.
  std::vector<std::string> without_hash = {};     ///< The servers that do not allow the four-letter command hash.
  std::vector<std::string> without_digests = {};  ///< The servers that compute no digests.
  std::vector<std::string> uncompared = {};  ///< Members whose digest and znode count were not matched to a majority.
};

/// Compares the data of the members that are serving, by their digests and by their numbers of znodes.
[[nodiscard]] data_survey survey_data(const connection_settings& with, const ensemble_survey& survey);
/// Repeats the comparison a few times, for at most the timeout, while `found` has uncompared members and no difference.
[[nodiscard]] data_survey repeat_data_survey(const connection_settings& with, ensemble_survey survey,
                                             data_survey found);

}  // namespace zkr::cli

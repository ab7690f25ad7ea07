#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "ensemble/ensemble_member.hpp"
#include "ensemble/four_letter_query.hpp"

namespace zkr::cli {

/// Queries the status of the servers that `zkr ensemble` manages, each on its plaintext port if it has one.
class member_query {
 public:
  /// For a TLS-only server, the files in its zoo.cfg stand in for `--cacert` and `--cert` if these are not given.
  /// Prints an error and returns nothing if a server cannot be queried. `members` must outlive the result.
  [[nodiscard]] static std::optional<member_query> prepare(const std::vector<testing::ensemble_member>& members,
                                                           const connection_settings& with, duration timeout);

  /// Queries all servers at once, and returns their statuses in the order of the members.
  [[nodiscard]] std::vector<testing::member_status> ask() const;

  /// Makes every serving server log a transaction, by opening a session on member `index` and sending a write that changes
  /// nothing. Errors are ignored, because a server logs a new session before it checks any credentials.
  void cause_transaction(std::size_t index, duration timeout) const;

 private:
  const std::vector<testing::ensemble_member>* members_ = nullptr;
  std::vector<testing::query_target> targets_;
  std::vector<std::optional<tls_options>> tls_;  ///< By member.
  duration timeout_{};
};

/// Whether one of these servers listens on its quorum port, as only a leader does.
[[nodiscard]] bool has_leader(const std::vector<detail::published_server>& servers);

/// Whether one of the `remote` voters is the leader, or at least `needed` of them are running. The function connects to their
/// quorum and election ports, because their client ports are unknown.
[[nodiscard]] bool reaches_quorum(const std::vector<detail::published_server>& remote, std::size_t needed);

/// Starts the members in `folder`, those with data first. If a quorum can be reached, it waits until all running
/// members are serving. It recreates the directory of a member if that is missing.
///
/// Members without data must not elect a leader that lacks committed writes, because the other members would discard those
/// writes. So they never form a quorum on their own while another member has data, and they start only after the election if
/// the members with data are a quorum. If there are voters on other hosts, a member without data does not vote at all. See
/// `ensemble_member::needs_data_to_vote`.
///
/// A voter with a snapshot and no transaction log starts only when the other voters have a leader, from which it copies the data.
///
/// @param only  The number of the member to start, or 0 for all members.
/// @param installation  The value of --zookeeper, or empty.
/// @param is_new  The user says that the ensemble is new or restored, so members without data or without logs may vote.
/// @return      the exit status; standard error says what went wrong.
int start_ensemble(const std::vector<testing::ensemble_member>& members, const member_query& query, std::size_t only,
                   const std::string& folder, std::chrono::milliseconds timeout, const std::string& installation,
                   bool is_new);

}  // namespace zkr::cli

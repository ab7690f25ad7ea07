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

  /// Opens a session on the server with this index in the members, and sends a write barrier. Each server that is serving
  /// then logs a transaction. Errors do not matter, because a server logs a session before it checks any credentials.
  void cause_transaction(std::size_t index, duration timeout) const;

 private:
  const std::vector<testing::ensemble_member>* members_ = nullptr;
  std::vector<testing::query_target> targets_;
  std::vector<std::optional<tls_options>> tls_;  ///< By member.
  duration timeout_{};
};

/// Whether one of these servers listens on its quorum port, as only a leader does.
[[nodiscard]] bool has_leader(const std::vector<detail::published_server>& servers);

/// Whether a quorum can be reached from this host: one of the `remote` voters leads, or `needed` of them are running.
/// Their client ports are unknown, so it connects to their other ports.
[[nodiscard]] bool reaches_quorum(const std::vector<detail::published_server>& remote, std::size_t needed);

/// Starts the members in `folder`, those with data first. If a quorum can be reached, it waits until all running
/// members are serving. It recreates the directory of a member if that is missing.
///
/// Members without data never form a quorum while others have data, and never decide an election that the members with
/// data can decide. Otherwise they might elect a leader that lacks committed writes, and the other members would
/// discard those writes. If there are voters on other hosts, a member without data does not vote at all; see
/// `ensemble_member::needs_data_to_vote`.
///
/// A voter with a snapshot and no transaction log starts only when the other voters have a leader, from which it copies the data.
///
/// @param only  the number of the one that is meant; 0: all.
/// @param installation  The value of --zookeeper, or empty.
/// @param is_new  The user says that the ensemble is new or restored, so members without data or without logs may vote.
/// @return      the exit status; standard error says what went wrong.
int start_ensemble(const std::vector<testing::ensemble_member>& members, const member_query& query, std::size_t only,
                   const std::string& folder, std::chrono::milliseconds timeout, const std::string& installation,
                   bool is_new);

}  // namespace zkr::cli

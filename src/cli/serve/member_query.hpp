#pragma once

#include <optional>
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

}  // namespace zkr::cli

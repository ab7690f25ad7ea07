#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "transport/resolver.hpp"

// Resolves host names without blocking the caller. A lookup can take half a minute and cannot be cancelled, so nothing ever
// waits for these threads, not even at exit.
namespace zkr::transport {

/// What the lookups of a server list have found so far.
struct lookup_progress {
  std::vector<server_address> addresses;  ///< Ordered by the resolver, without duplicates.
  std::vector<std::string> pending;       ///< The names whose lookups are still running.
  std::vector<std::string> unanswered;    ///< The names whose lookups have failed temporarily.
  std::vector<std::string> unknown;       ///< The names that do not exist.
  std::vector<std::string> problems;      ///< A line for each failure of either kind.
  std::optional<error> failure;           ///< Set if all lookups have finished and none has found an address.

  [[nodiscard]] bool complete() const noexcept { return pending.empty(); }
  /// Returns the list that replaces `known`. A name keeps its old addresses until a lookup of it succeeds.
  /// New addresses come first, so that they do not wait behind a server that has failed. The others keep their order.
  [[nodiscard]] std::vector<server_address> merged_with(const std::vector<server_address>& known) const;
  /// Like merged_with(), but for a new transport. The list has a new order, and omits the addresses of deleted names.
  [[nodiscard]] std::vector<server_address> first_list(const std::vector<server_address>& known) const;
};

using lookup_answers = std::map<std::string, result<std::vector<std::string>>>;

/// Summarizes the lookups that have finished.
[[nodiscard]] lookup_progress progress_of(const std::vector<server_name>& servers, const lookup_answers& answers,
                                          const resolver& how);

/// The report to use if resolve_in_background() has returned false.
[[nodiscard]] lookup_progress progress_without_thread(const std::vector<server_name>& servers);

/// Looks up each name on a thread of its own, and calls `report` from another thread, one call at a time.
///
/// A slow name does not hold up the others: they are reported without it, and it follows in a later report. A report that is
/// not complete has at least one address, and the last report is complete.
///
/// @return false if no thread could be started. Then `report` is never called.
[[nodiscard]] bool resolve_in_background(std::vector<server_name> servers, resolver how,
                                         std::function<void(const lookup_progress&)> report);

/// Whether any server of the list has a host name instead of a numeric address.
[[nodiscard]] bool has_host_names(const std::vector<server_name>& servers);

/// Describes one of lookup_progress::problems for the user.
[[nodiscard]] inline std::string describe_failed_lookup(const std::string& problem) {
  return "cannot resolve a server address: DNS lookup of " + problem;
}

/// Describes a connection attempt that has to wait for the lookups of `servers`.
[[nodiscard]] std::string describe_pending_lookup(const std::vector<server_name>& servers);

}  // namespace zkr::transport

#pragma once

/// @file
/// Fault injection for the bundled server, for use in tests.
///
/// See docs/client/testing.md.

#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "zkrecipes/result.hpp"

namespace zkr {

namespace backend {
class fault_board;
}

/// The kind of request or event that a fault_rule matches. Request types that are not listed match only `any_request`.
enum class fault_point {
  any_request,      ///< Any request except pings, whose number depends on timing.
  create,           ///< Any create request: `create`, `create2`, container or TTL.
  remove,           ///< A `delete` request.
  exists,           ///< An `exists` request.
  get,              ///< A `getData` request.
  set,              ///< A `setData` request.
  get_acl,          ///< A `getACL` request.
  set_acl,          ///< A `setACL` request.
  children,         ///< A `getChildren` or `getChildren2` request.
  sync,             ///< A `sync` request.
  multi,            ///< A transaction. It matches a path if any of its operations does.
  multi_read,       ///< A `multiRead` request. It matches a path if any of its reads does.
  ping,             ///< A ping.
  auth,             ///< An authentication request (`addauth`).
  set_watches,      ///< The request that restores watches after a reconnect. Any of its paths can match.
  add_watch,        ///< An `addWatch` request.
  remove_watches,   ///< A `removeWatches` or `checkWatches` request.
  close_session,    ///< A request to close the session.
  connection,       ///< A new connection, before anything is read from it. This includes four-letter commands.
  new_session,      ///< A handshake that requests a new session.
  resumed_session,  ///< A handshake that reconnects to an existing session.
};

/// The fault that a fault_rule injects.
enum class fault_action {
  /// The request is neither applied nor answered. Later requests on the connection are served, unless the dropped one
  /// was the handshake. A client closes the connection when it sees the reply to a later request.
  drop_request,
  /// The request is applied but not answered. Watch events are still sent, and the connection continues as with
  /// `drop_request`.
  drop_reply,
  /// The request, and all later ones on its connection, wait for fault_rule::delay. Other connections are not affected.
  delay_request,
  /// The request is applied immediately. Its reply, and everything after it on the connection, waits for
  /// fault_rule::delay.
  delay_reply,
  close_before,  ///< The connection is closed, and the request is not applied.
  close_after,   ///< The request is applied, and the connection is closed before the reply, as in a network failure.
  /// The request is not applied, the session expires, and its connection is closed. At `resumed_session`, the client is
  /// told that the session has expired.
  expire_session,
  /// The client is told that its session has expired, but the session and its ephemeral znodes remain until it times
  /// out. ClickHouse Keeper always behaves like this. This action is valid only at `resumed_session`.
  refuse_session,
  /// The request is not applied and fails with errc::throttled, as on an overloaded server. The session stays alive.
  /// This action is valid only for requests.
  throttle_request,
};

/// Describes which requests to disrupt, how, and how often. The default rule drops the reply to the next request.
struct fault_rule {
  /// A value for `times` that never runs out.
  static constexpr std::uint64_t always = std::numeric_limits<std::uint64_t>::max();

  fault_point at = fault_point::any_request;  ///< The kind of request or event to match.
  /// The fault to inject. At `connection`, only `close_before` is valid. At `new_session`, `expire_session` and
  /// `refuse_session` are not valid.
  fault_action action = fault_action::drop_reply;
  /// Matches only this path, including the client's chroot and without a sequence number. If it is empty, any path
  /// matches.
  std::string path = {};
  /// Matches paths that start with this string, such as `/locks/`. Use it instead of `path`.
  std::string path_prefix = {};
  std::int64_t session_id = 0;  ///< Matches only this session's requests and reconnects. With 0, any session matches.
  std::uint64_t skip = 0;       ///< How many matches to let through first. To hit the nth match, use n - 1.
  /// How many matches to disrupt after that, at least 1. A match that an earlier rule handles does not count.
  std::uint64_t times = 1;
  /// The delay for `delay_request` and `delay_reply`, from 1 ms to 24 days. It runs on the server's clock, so
  /// server::step_clock() shortens it.
  std::chrono::milliseconds delay{0};
};

/// Identifies a rule on one server. IDs are never 0 and never reused.
using fault_id = std::uint64_t;

/// A rule and its counters.
struct fault_report {
  fault_id id = 0;            ///< The ID that fault_injector::add() returned.
  fault_rule rule;            ///< The rule.
  std::uint64_t matched = 0;  ///< The number of matches, whether skipped, disrupted or handled by another rule.
  std::uint64_t fired = 0;    ///< The number of faults injected. A delay counts when it starts.
};

/// Manages the fault rules of one server. Get it from server::faults().
///
/// The server checks the rules in the order in which they were added, and applies the first one that is due. The rules
/// are deterministic: the same sequence of requests always meets the same faults.
///
/// ```cpp
/// auto lost = server.faults().add({.at = zkr::fault_point::create, .action = zkr::fault_action::close_after}).value();
/// auto made = client.create("/a");                          // The outcome is unknown, and /a exists.
/// server.faults().wait(lost, 1, std::chrono::seconds(10));  // Returns true, because the rule has fired.
/// ```
///
/// Copies refer to the same rules. They may outlive the server, and then have no effect.
///
/// @par Thread safety
/// All member functions are thread-safe. None of them waits for the server's thread, so they also work while it is
/// paused.
class fault_injector {
 public:
  /// Adds a rule, which applies to everything that the server reads from now on.
  ///
  /// @par Errors
  /// `invalid_argument`: the rule is inconsistent. The message explains why.
  [[nodiscard]] result<fault_id> add(const fault_rule& rule);
  /// Removes a rule and its counters. Delays that have already started continue.
  ///
  /// @return False if there is no rule with this ID.
  bool remove(fault_id which);
  /// Removes all rules.
  void clear();
  /// Returns all rules, including exhausted ones, in the order in which they were added.
  [[nodiscard]] std::vector<fault_report> rules() const;
  /// Waits until a rule has fired `times` times, for at most `within` (capped at one day). Removing the rule ends the
  /// wait.
  ///
  /// @return True if the rule fired that often in time.
  [[nodiscard]] bool wait(fault_id which, std::uint64_t times, std::chrono::milliseconds within) const;

 private:
  friend class server;
  explicit fault_injector(std::shared_ptr<backend::fault_board> board) noexcept;
  std::shared_ptr<backend::fault_board> board_;
};

}  // namespace zkr

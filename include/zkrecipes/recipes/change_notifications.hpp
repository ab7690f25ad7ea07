#pragma once

/// @file
/// Applying a change and notifying other processes of it in one transaction.
///
/// See docs/recipes/change_notifications.md.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"

namespace zkr {

namespace recipes {
class receipts;
}

/// One notification that a publisher has changed something.
struct change_notice {
  std::string name;        ///< The name of the notification's znode.
  std::string data;        ///< The publisher's description of the change, in a format of its choice.
  std::int64_t czxid = 0;  ///< The zxid of the change, as returned by change_notifications::publish().
  std::int64_t ctime = 0;  ///< The time of the change by the server's clock, in milliseconds since the Unix epoch.
};

/// A batch of notifications that the subscription has not reported before.
struct change_report {
  std::vector<change_notice> changes = {};  ///< The notifications, oldest first (by czxid).
  /// True if changes may have been missed, in which case you should reload all state. It is set in the first report, if
  /// notifications were deleted before this reader saw them, and if the parent znode was deleted or recreated.
  bool may_have_missed = false;
  /// Set if the notifications cannot be listed or one of them cannot be read, for example with `no_auth`. The
  /// subscription continues unless the code is `invalid_path`, `invalid_argument`, `invalid_state` or `closed`.
  std::optional<error> problem = std::nullopt;
};

/// Options for change_notifications.
struct change_notifications_options {
  /// The parent znode of the notifications, such as `/config/changes`. Publishing creates it and its parents if they
  /// are missing. They are persistent, because a recreated parent restarts its sequence numbers, which readers from
  /// other libraries do not expect.
  std::string path;
  /// The prefix of the notifications' names. It must not be empty or contain a slash. Children with other names are
  /// reported to the client's observer.
  std::string prefix = "change_";
  /// How long notifications are kept. Readers delete those that are this much older than the newest one, by the
  /// server's clock, in batches. If it is unset, they delete nothing. If it is zero or negative, they keep only the
  /// newest one.
  time_limit retention = std::chrono::minutes(15);
  /// The parent of the marker znodes, which tell a publisher after a lost reply whether its write was applied.
  /// It is persistent, and must not be under `path`. If it is empty, it is `path` with the suffix `-receipts`.
  std::string receipts = {};
  /// ACL for the notifications and marker znodes. It must give this client the write permission. If it is empty,
  /// client_options::default_acl is used.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// Announces changes to all readers through persistent sequential znodes, like Kafka's `/config/changes`.
///
/// A change and its notification are written in one transaction. The notification says what changed, and the reader
/// then loads the current value. The layout is compatible with Kafka's `ZkNodeChangeNotificationListener` in both
/// directions. See docs/recipes/change_notifications.md and recipes/change_notifications/PROTOCOL.md.
///
/// @par Thread safety
/// All member functions are thread-safe. Copies share their marker znodes.
class change_notifications {
 public:
  /// Creates a handle for publishing and reading. The constructor does not contact the server.
  change_notifications(operations client, change_notifications_options options);

  /// Applies `update` and creates a notification in one transaction.
  ///
  /// The transaction also writes a marker znode. After a lost reply, the function checks the marker and retries only if
  /// the transaction was not applied. A change is therefore never announced twice, unless another client deletes the
  /// marker.
  ///
  /// If the first call has to retry, its marker stays until the session ends.
  ///
  /// @param data The notification's data.
  /// @param update The writes to announce, with any checks and transaction::only_while() conditions. It may be empty.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @return The zxid of the transaction, which is the notification's czxid and the mzxid of everything written.
  /// @par Errors
  /// - `bad_version`, `no_node`, `ownership_lost` and so on: an operation of `update` failed, and
  ///   error::failed_operation() gives its index. After a lost reply, only `bad_version` has outcome::not_applied.
  /// - `node_exists` without a failed operation: the parent's sequence counter is exhausted.
  /// - `invalid_argument` (an invalid option), `invalid_path`, `too_large`, or an error from the server such as
  ///   `no_auth`.
  /// - `timed_out`, `cancelled`, `session_lost`, `closed`: the outcome is unknown if the transaction was sent and could
  ///   not be resolved. Even then, the change is announced if and only if it was applied.
  /// - `connection_loss` with outcome::unknown: another client modified the marker znode.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  /// @par Cancellation
  /// You can cancel at any time, but the outcome may then be unknown.
  result<std::int64_t> publish(std::string data, transaction update = {}, call_options wait = {});
  /// Asynchronous form of publish(). `done` runs on the client's executor.
  void async_publish(std::string data, transaction update, handler<std::int64_t> done, call_options wait = {});

  /// Reports all existing and future notifications, in order and once each, and deletes those past the retention time.
  ///
  /// The subscription survives reconnects and session expiry. Every new subscription starts from the oldest
  /// notification. Reports are never coalesced or dropped; they queue in memory if the handler is slow. If the ensemble
  /// is restored from a backup or rebuilt, the subscription goes on, and reports that it may have missed notifications.
  ///
  /// The reader skips a notification that it may not read, and may report that 10 s late. Without persistent watches,
  /// it lists all retained names at each change.
  ///
  /// @param handler Runs on the client's executor. The first report comes as soon as the parent znode has been read,
  ///   even if it is empty or does not exist.
  /// @par Errors
  /// Errors are reported in change_report::problem. The client's observer learns of a notification that this client may
  /// not read, or has failed to delete.
  [[nodiscard]] subscription observe(unique_function<void(const change_report&)> handler);

 private:
  operations client_;
  change_notifications_options options_;
  std::shared_ptr<recipes::receipts> receipts_;
};

}  // namespace zkr

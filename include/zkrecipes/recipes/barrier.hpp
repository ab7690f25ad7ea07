#pragma once

/// @file
/// A barrier that blocks processes until it is lifted.
///
/// See docs/recipes/barrier.md.

#include <memory>
#include <string>

#include "zkrecipes/client.hpp"

namespace zkr {

/// Options for a barrier.
struct barrier_options {
  std::string path;  ///< The path of the barrier's znode. Missing parents are created as persistent znodes.
  /// ACL for the barrier's znode. It must give waiting clients the read permission. If it is empty,
  /// client_options::default_acl is used.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// A barrier that blocks any number of processes until one of them lifts it.
///
/// The barrier is set while its znode exists, as with Curator's `DistributedBarrier`. The znode is persistent, so it
/// outlives the client that set it. See docs/recipes/barrier.md.
///
/// A call starts when the client's earlier calls of set() and lift() on the same barrier have ended. These two functions need
/// the READ, CREATE and DELETE permissions on the barrier's parent.
///
/// While set() or lift() runs, the barrier has an ephemeral sibling whose name starts with `_guard_`. The guarantees
/// about lagging servers and unknown outcomes apply only to the calls of this library.
///
/// @par Thread safety
/// All member functions are thread-safe.
class barrier {
 public:
  /// Creates a handle for the barrier. The constructor does not contact the server.
  barrier(operations client, barrier_options options);

  /// Sets the barrier. It is not an error if the barrier is already set.
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// - `timed_out`, `cancelled`, `session_lost`, `closed`: the outcome is unknown if the barrier may have been set.
  /// - `connection_loss`: the outcome is unknown. The call does not retry, because that could undo another client's call.
  ///   Once any client's next set() or lift() has succeeded, the servers cannot apply this call any more.
  /// - `invalid_path`, or an error from the server such as `no_auth`.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<void> set(call_options wait = {});
  /// Asynchronous form of set(). `done` runs on the client's executor.
  void async_set(handler<void> done, call_options wait = {});

  /// Lifts the barrier, which releases all waiting processes. It is not an error if the barrier is not set.
  ///
  /// @par Errors
  /// The errors of set(), and `not_empty` if the barrier's znode has children.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<void> lift(call_options wait = {});
  /// Asynchronous form of lift(). `done` runs on the client's executor.
  void async_lift(handler<void> done, call_options wait = {});

  /// Waits until the barrier is not set. The wait continues across reconnects and session expiry.
  ///
  /// The function sees every set() that has succeeded before the call, so it needs a quorum of the servers. It may miss that
  /// a barrier was lifted if it is set again quickly.
  ///
  /// @param wait Timeout (default: no limit) and stop token.
  /// @par Errors
  /// `timed_out`, `cancelled`, `closed`, `invalid_path`, `would_deadlock`, or an error from the server such as
  /// `no_auth`.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<void> wait(call_options wait = {});
  /// Asynchronous form of wait(). `done` runs on the client's executor.
  void async_wait(handler<void> done, call_options wait = {});

 private:
  operations client_;
  barrier_options options_;
};

}  // namespace zkr

#pragma once

/// @file
/// A lease on an ephemeral znode that the application has created.

#include <string>

#include "zkrecipes/grant.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr {

/// Options for lease_node().
struct node_lease_options {
  /// Whether the client deletes the znode when the grant is released or lost. A call that fails never deletes it.
  ///
  /// The znode must be sequential, because the server deletes by name and a successor may reuse a fixed name. The client checks
  /// only that the name ends in ten digits. A recreated parent restarts the sequence, so keep the parent or leave the znode's
  /// deletion to the client.
  ///
  /// The grant must be the only one on the znode. After a release or a loss, create a new znode.
  bool remove_on_release = false;
};

/// Returns a grant for an ephemeral znode of this session, so that a lock or an election of your own can use the lease.
///
/// While grant::held() is true, the znode exists in this session, under the assumptions in docs/recipes/promises.md. Your
/// protocol decides what the znode means, so call this function after that protocol has made this process the holder. The
/// call writes nothing. The fencing token is the znode's czxid. See docs/recipes/sharing.md.
///
/// - **A write** to the znode does not end the grant, unless it adds the mark of `zkr break`. That command marks only znodes
///   that it recognizes as contenders, and then waits for their deletion. It rejects a fixed name such as `/leader`, unless you
///   pass `--lease`. It then replaces the znode with its own for that time, which counts as a deletion.
/// - **A deletion** ends the grant as soon as the client hears of it, even if the znode is created again. Another process may
///   hear of it first, so release the grant before you delete the znode.
/// - **Delete a fixed name only with idempotent_commit().** If any other deletion loses its reply and is retried, the servers can
///   apply the first attempt later, to the successor's znode. Two processes then hold until the successor hears of that.
/// - **The znode outlasts the grant**, unless you set node_lease_options::remove_on_release. The session may survive a lost
///   grant, so without that option either delete the znode then or call this function again.
/// - **A transaction with transaction::only_while()** must be committed by the same client, because another session may reuse
///   the znode's name. It fails with `ownership_lost` if the grant has ended, and with `session_lost` if the session ends before
///   the transaction is sent. The server checks only the name. If a successor recreates a deleted znode before this client hears
///   of the deletion, the transaction is still applied. Use a sequential znode to avoid that.
///
/// @par Errors
/// - `no_node`: the znode does not exist.
/// - `invalid_argument`: the znode is not ephemeral, or `remove_on_release` is set and the znode is not sequential.
/// - `ownership_lost`: the znode belongs to another session, has the mark of `zkr break`, or was deleted during the call.
///   The call also fails if the znode has another lease, or an unfinished release, and either call sets `remove_on_release`.
/// - `session_lost`: the session ended during the call.
/// - `no_auth`: this client may not read the znode.
/// @par Blocking
/// The call blocks for one read, and for a lease renewal if one is due. The default timeout is client_options::operation_timeout.
[[nodiscard]] result<grant> lease_node(const operations& client, std::string path, node_lease_options options = {},
                                       call_options wait = {});
/// The asynchronous form of lease_node().
void async_lease_node(const operations& client, std::string path, node_lease_options options, handler<grant> done,
                      call_options wait = {});

}  // namespace zkr

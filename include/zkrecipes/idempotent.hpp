#pragma once

/// @file
/// A transaction that is retried safely after a connection loss.
///
/// zkr::operations never retries a write whose outcome is unknown, but idempotent_commit() does. A stalled server can deliver the
/// lost attempt later, even after its retry. The function makes such a *late copy* fail, so outcome::not_applied means that no
/// attempt can be applied any more.
///
/// A call does not outlive the session in which it started. If the session is lost, the timeout expires or the call is
/// cancelled after a write was sent, the outcome is unknown. One timeout (client_options::operation_timeout by default)
/// covers the whole call.
///
/// The functions are thread-safe. Blocking and handlers follow the rules of zkr::operations.

#include <string>
#include <vector>

#include "zkrecipes/operations.hpp"

namespace zkr {

/// Options for idempotent_commit().
struct idempotent_commit_options {
  /// The parent of the marker znode. It must exist, and this client needs the permissions to create and delete its
  /// children. Choose a znode whose children no application lists or watches.
  std::string marker_parent = "/";
};

/// Commits a transaction exactly once, retrying after a connection loss.
///
/// The function creates an ephemeral marker znode named `_commit_<uuid>`, and adds an operation to the transaction that
/// sets the marker's data at version 0. The server can therefore apply the transaction only once, and after a lost reply
/// the marker shows whether it did. This is reliable whatever other clients write to the transaction's znodes. The
/// function deletes the marker in the background, so it costs two more writes and one more round trip than
/// operations::commit().
///
/// After a lost reply, the function reads the results back from the znodes. A transaction_result::stat is all zero if its
/// znode has been written again, and the paths of sequential znodes are empty if one with that prefix has been deleted. The same
/// applies if these reads fail. The call succeeds in all these cases.
///
/// @par Errors
/// - The errors of operations::commit(). If the server has rejected an operation, the outcome is outcome::not_applied and
///   error::failed_operation() gives its index.
/// - An error of creating the marker, such as `no_node` or `no_auth`, with the marker's path and outcome::not_applied.
/// - `connection_loss` with outcome::unknown: the reply was lost, and another client deleted or modified the marker.
result<std::vector<transaction_result>> idempotent_commit(const operations& client, transaction writes,
                                                          idempotent_commit_options options = {},
                                                          call_options wait = {});
/// Asynchronous form of idempotent_commit(). `done` runs on the client's executor.
void async_idempotent_commit(const operations& client, transaction writes, idempotent_commit_options options,
                             handler<std::vector<transaction_result>> done, call_options wait = {});

}  // namespace zkr

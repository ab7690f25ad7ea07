#pragma once

/// @file
/// Creating parents, and reading or deleting a subtree recursively.
///
/// Each function sends several requests, and none is atomic. After a failure, the completed steps remain, and
/// error::outcome() is `unknown` unless nothing was changed. Requests that are safe to repeat are retried after a
/// reconnect or a `throttled` reply. One timeout (client_options::operation_timeout by default) and one stop token cover the whole call, and
/// it fails if the session is lost.
///
/// The functions are thread-safe. Blocking and handlers follow the rules of zkr::operations, except that the
/// asynchronous forms wait when client_options::max_in_flight is reached.

#include <cstddef>
#include <string>
#include <vector>

#include "zkrecipes/operations.hpp"

namespace zkr {

/// Options for creating missing parent znodes.
struct directory_options {
  /// Either create_mode::persistent or create_mode::container. Other modes fail with `invalid_argument`.
  create_mode mode = create_mode::persistent;
  /// ACL for each znode that is created. If it is empty, client_options::default_acl is used.
  acl_list acl = {};
};

/// Creates a znode and its parents if they are missing, like `mkdir -p`. New znodes have no data, and existing ones are
/// not changed.
///
/// @par Errors
/// - `no_auth`, `invalid_acl`, `no_children_for_ephemerals`: the server rejected a create.
/// - `unsupported`: containers were requested, but the server does not have them.
/// - `no_node`: the chroot does not exist.
result<void> ensure_path(const operations& client, std::string path, directory_options how = {},
                         call_options wait = {});
/// Asynchronous form of ensure_path(). `done` runs on the client's executor.
void async_ensure_path(const operations& client, std::string path, directory_options how, handler<void> done,
                       call_options wait = {});

/// Creates a znode, first creating any missing parents as `parents` specifies.
///
/// If the parents exist, this takes one request. As with operations::create(), the creation of the znode itself is not
/// retried if its outcome is unknown.
result<created> create_with_parents(const operations& client, std::string path, std::string data = {},
                                    create_options options = {}, directory_options parents = {},
                                    call_options wait = {});
/// Asynchronous form of create_with_parents(). `done` runs on the client's executor.
void async_create_with_parents(const operations& client, std::string path, std::string data, create_options options,
                               directory_options parents, handler<created> done, call_options wait = {});

/// Options for remove_tree().
struct tree_options {
  /// Maximum number of concurrent requests, at least 1. The call uses at most half of client_options::max_in_flight.
  std::size_t max_in_flight = 512;
  /// If true, the call also deletes the znodes that are in use, and needs no READ permission on leaves.
  /// **Another client's lock or election can then have two holders**, until the first one renews its lease.
  bool including_ephemerals = false;
};

/// Deletes a znode and all of its descendants.
///
/// The call first reads the tree, and deletes nothing if a znode is in use: by another session, by a grant of this client, as a
/// reservation (even an expired one), or as a task's claim without its queue. A grant of this client ends before its znode is deleted.
///
/// It also checks and deletes znodes that appear during the call, so a client that keeps creating them can keep it busy
/// until the timeout. It is not an error if another client deletes some of the znodes first.
///
/// @par Errors
/// - `no_node`: the znode did not exist at the start.
/// - `invalid_state`: the znode at the error's path is in use. See tree_options::including_ephemerals.
/// - `no_auth`: the error's path names the znode that could not be checked or deleted.
/// - `invalid_argument`: the path is `/`, or it is `/zookeeper` and the client has no chroot.
result<void> remove_tree(const operations& client, std::string path, tree_options how = {}, call_options wait = {});
/// Asynchronous form of remove_tree(). `done` runs on the client's executor.
void async_remove_tree(const operations& client, std::string path, tree_options how, handler<void> done,
                       call_options wait = {});

/// Options for read_tree().
struct read_tree_options {
  /// Maximum number of concurrent requests, at least 1. The call uses at most half of client_options::max_in_flight.
  std::size_t max_in_flight = 512;
  /// Maximum number of znodes, because the result is held in memory. A larger tree fails with `too_large`.
  std::size_t max_nodes = 100'000;
  /// @var read
  /// What to read from each znode. With `stat`, the call transfers no data.

  /// The parts of a znode that read_tree() can read.
  enum class content { /** Metadata only. */ stat, /** Metadata and data. */ data } read = content::data;
  /// If true, a znode that this client may not read is returned with tree_node::is_readable set to false. Otherwise the
  /// call fails with `no_auth`.
  bool keep_going = false;
};

/// One znode in the result of read_tree().
struct tree_node {
  std::string path;  ///< The full path.
  std::string data;  ///< The data. It is empty if read_tree_options::read requests only metadata.
  stat_t stat;       ///< The metadata.
  /// False if the ACL does not allow this client to read the znode. Its descendants are then missing from the result,
  /// and `stat` is filled in only by servers older than ZooKeeper 3.9.2.
  bool is_readable = true;
};

/// Reads a znode and all of its descendants. Parents come before their children, and siblings are sorted bytewise by
/// name.
///
/// The result is not a consistent snapshot: each znode is as it was at some moment during the call. Znodes that are
/// deleted or created during the call may be missing.
///
/// @par Errors
/// - `no_node`: the znode does not exist.
/// - `no_auth`: the error's path names the unreadable znode. See read_tree_options::keep_going.
/// - `too_large`: the tree has more than read_tree_options::max_nodes znodes.
result<std::vector<tree_node>> read_tree(const operations& client, std::string path, read_tree_options how = {},
                                         call_options wait = {});
/// Asynchronous form of read_tree(). `done` runs on the client's executor.
void async_read_tree(const operations& client, std::string path, read_tree_options how,
                     handler<std::vector<tree_node>> done, call_options wait = {});

}  // namespace zkr

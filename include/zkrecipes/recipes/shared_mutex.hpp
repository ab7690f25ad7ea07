#pragma once

/// @file
/// A distributed read-write lock that is compatible with Curator's `InterProcessReadWriteLock`.
///
/// See docs/recipes/shared_mutex.md.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/held_lock.hpp"

namespace zkr {

/// Options for a shared_mutex.
struct shared_mutex_options {
  /// The parent znode of the contenders. It is the path of Curator's `InterProcessReadWriteLock`. If it or its
  /// ancestors are missing, they are created as persistent znodes. See also `temporary_path`.
  std::string path;
  /// Any string that identifies this contender in shared_mutex::contenders(). It becomes the znode's data, which any
  /// client with the read permission can see.
  std::string id = {};
  /// ACL for the contenders' znodes. If it is empty, client_options::default_acl is used.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
  /// Name patterns of other clients' exclusive locks. A pattern is the text just before the sequence number. Both
  /// readers and writers wait for such znodes. They always wait for kazoo's exclusive locks and for an election, but
  /// they report these unless you name their pattern.
  std::vector<std::string> extra_lock_patterns = {};
  /// Whether the server deletes `path` when it is unused. The znode is then a container. See
  /// mutex_options::temporary_path.
  bool temporary_path = false;
};

/// A fair read-write lock, held either by one writer or by any number of readers.
///
/// The layout is identical to that of Curator's `InterProcessReadWriteLock` (`_c_<uuid>-__WRIT__NNNNNNNNNN`, and
/// `__READ__` for readers). A reader waits for earlier writers, and a writer waits for all earlier contenders, so
/// neither starves.
///
/// The lock is **not reentrant**: every acquisition is a separate contender. A write lock can be downgraded to a read
/// lock, but a read lock cannot be upgraded. You may destroy this object while the lock is held. See
/// docs/recipes/shared_mutex.md.
///
/// @par Thread safety
/// All member functions are thread-safe.
class shared_mutex {
 public:
  /// Creates a handle for the lock. It does not acquire the lock.
  shared_mutex(operations client, shared_mutex_options options);

  /// Acquires the exclusive (write) lock. Its fencing token is higher than those of all earlier holders.
  ///
  /// @param wait Timeout (default: no limit) and stop token.
  /// @return The held lock. Destroying it releases the lock.
  /// @par Errors
  /// - `timed_out`, `cancelled`: the contender's znode is deleted in the background.
  /// - `invalid_state`: a semaphore is in use on the same path.
  /// - `no_auth` or another error from the server: the server rejected a request. No znode is left behind.
  /// - `closed`, `invalid_path`, or `invalid_argument` for an empty pattern.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  /// @par Cancellation
  /// You can cancel at any time. The znode is cleaned up even if the reply to its creation was lost.
  [[nodiscard]] result<held_lock> acquire(call_options wait = {});
  /// Asynchronous form of acquire(). `done` runs on the client's executor.
  void async_acquire(handler<held_lock> done, call_options wait = {});

  /// Acquires a shared (read) lock. Its fencing token is higher than those of all earlier writers, but does not order
  /// the readers. Errors and blocking are the same as for acquire().
  [[nodiscard]] result<held_lock> acquire_shared(call_options wait = {});
  /// Asynchronous form of acquire_shared(). `done` runs on the client's executor.
  void async_acquire_shared(handler<held_lock> done, call_options wait = {});

  /// Acquires the exclusive lock if it is available now. It waits for the server, but not for other contenders. Errors
  /// and blocking are the same as for acquire().
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @return The held lock, or `std::nullopt` if another contender holds it or waits for it. In that case, the znode
  ///   created for the attempt is deleted in the background.
  [[nodiscard]] result<maybe<held_lock>> try_acquire(call_options wait = {});
  /// Asynchronous form of try_acquire(). `done` runs on the client's executor.
  void async_try_acquire(handler<maybe<held_lock>> done, call_options wait = {});
  /// Acquires a shared lock if no writer holds the lock or waits for it. Otherwise it works like try_acquire().
  [[nodiscard]] result<maybe<held_lock>> try_acquire_shared(call_options wait = {});
  /// Asynchronous form of try_acquire_shared(). `done` runs on the client's executor.
  void async_try_acquire_shared(handler<maybe<held_lock>> done, call_options wait = {});

  /// Converts a held write lock into a read lock, without letting another writer in between.
  ///
  /// One transaction replaces the writer's znode with a reader's znode that has the same sequence number, as Curator
  /// does (CURATOR-621). Treat `lock` as a read lock from the moment of the call: other readers may enter while the
  /// call is waiting, or if its outcome is unknown.
  ///
  /// `lock` remains the same grant. It stays held, keeps its fencing token and stop tokens, and does not fire `lost()`.
  /// Its path changes to the reader's znode, so a transaction that was built earlier with transaction::only_while()
  /// fails with `ownership_lost`.
  ///
  /// @param lock A lock acquired on this path. If it is already a read lock, nothing happens.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// - `ownership_lost`, `closed`: the lock is no longer held.
  /// - `timed_out`, `cancelled`: the downgrade continues in the background. Call the function again to learn the
  ///   result.
  /// - `invalid_argument`: the lock belongs to another path, or to a mutex.
  /// - `no_auth` or another error from the server: the lock is still exclusive.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  /// @par Thread safety
  /// Other threads may use `lock` during the call, but must not move or destroy it.
  result<void> downgrade(const held_lock& lock, call_options wait = {});
  /// Asynchronous form of downgrade(). `done` runs on the client's executor. `lock` is not accessed after this call
  /// returns.
  void async_downgrade(const held_lock& lock, handler<void> done, call_options wait = {});

  /// Lists the holders and the waiting contenders in queue order. The result comes from the connected server and may be
  /// stale.
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// `timed_out`, `cancelled`, `closed`, `no_auth`, `invalid_path`, `would_deadlock`.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<std::vector<lock_contender>> contenders(call_options wait = {});
  /// Asynchronous form of contenders(). `done` runs on the client's executor.
  void async_contenders(handler<std::vector<lock_contender>> done, call_options wait = {});

 private:
  operations client_;
  shared_mutex_options options_;
  std::shared_ptr<void> reading_;  // Holds the result of recipes::keep_reading().
};

}  // namespace zkr

#pragma once

/// @file
/// A local copy of a subtree that is kept up to date.
///
/// See docs/recipes/caches.md.

#include <cstddef>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/cached_tree.hpp"

namespace zkr {

namespace recipes {
struct cache_handle;
}

/// Options for a tree_cache.
struct tree_cache_options {
  std::string path;  ///< The root of the subtree. It need not exist.
  /// How many levels below the root to cache. 0 caches only the root, and 1 adds its children.
  std::size_t max_depth = std::numeric_limits<std::size_t>::max();
  /// Znodes to leave out, with their descendants. An entry is either a full path (`/app/locks`) or a name that matches
  /// at any level (`locks`).
  std::vector<std::string> exclude = {};
  /// Maximum number of znodes, at least 1. While the tree is larger, the cache is `suspended` with the problem `too_large`.
  std::size_t max_nodes = 10'000;
  /// Maximum number of concurrent requests, at least 1. A batch of reads counts as one.
  std::size_t max_in_flight = 64;
};

/// A local copy of a subtree that stays up to date across reconnects, session expiry, and deletion and recreation of
/// znodes.
///
/// Reading the cache does not contact the server, and each snapshot says whether it is fresh. A znode that was deleted
/// and recreated counts as changed even if it has the same version. Changes in quick succession may be coalesced, but
/// the latest state is always reported. If the tree changes faster than the cache can read it, snapshots show what has
/// been read so far, but their `state` and `as_of` do not advance until the cache has caught up.
///
/// Each change costs one request. At the start and after a reconnect, the cache reads 32 or more znodes per request,
/// plus one request for each znode with children. It normally uses one persistent recursive watch. With `max_depth` or
/// `exclude`, before ZooKeeper 3.6, or with the libzookeeper transport, it sets watches on each znode instead, at two
/// requests per znode.
///
/// tree_snapshot::as_of never decreases while the ensemble keeps its data, because in a new session the cache first has
/// a quorum confirm that its server is up to date. It starts over if the ensemble was restored from a backup or
/// restarted empty. See docs/recipes/caches.md.
///
/// The cache also sets watches on each znode with Apache's `WatchManagerOptimized` and on ClickHouse Keeper. It leaves
/// out a subtree that it may not read, and retries every 10 s. After `too_large` or another error from the server, it
/// retries after 10 to 80 s.
///
/// @par Thread safety
/// All member functions are thread-safe.
class tree_cache {
 public:
  /// Creates the cache. It does not contact the server until you call start().
  tree_cache(operations client, tree_cache_options options);
  /// Takes over the state of another object.
  tree_cache(tree_cache&&) noexcept;
  /// Stops this cache, and takes over the state of the other one.
  tree_cache& operator=(tree_cache&&) noexcept;
  /// Stops the cache without waiting. Subscriptions from observe() receive a final snapshot with the problem `closed`.
  ~tree_cache();

  /// Starts watching the subtree and waits until the snapshot is fresh for the first time.
  ///
  /// @param wait Timeout (default: 15 s) and stop token. The cache keeps running after the wait ends, and you can call
  ///   start() again to wait longer. A timeout of zero starts it without waiting.
  /// @par Errors
  /// - `no_auth`: the root cannot be read. The cache retries periodically.
  /// - `too_large`: the tree exceeds tree_cache_options::max_nodes. The cache retries periodically.
  /// - Another error from the server: a read has failed. The cache retries periodically.
  /// - `timed_out`, `cancelled`, `closed`, `invalid_path`, or `invalid_argument` for an invalid option.
  /// - `invalid_state`: the session was resumed and has not been adopted (see client::adopt_session()). The cache has
  ///   stopped.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  result<void> start(call_options wait = {});
  /// Asynchronous form of start(). `done` runs on the client's executor.
  void async_start(handler<void> done, call_options wait = {});

  /// Returns the current snapshot, which is never null, without contacting the server or waiting.
  /// Until start() is called, its `problem` is `invalid_state`.
  [[nodiscard]] snapshot_ptr<tree_snapshot> snapshot() const;

  /// Waits until the snapshot contains every change that any client committed before this call. It sends one request
  /// that a quorum must acknowledge, and then reads the whole tree again. wait_for() is cheaper.
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// `timed_out`, `cancelled`, `closed`, `too_large`, `would_deadlock`, or `invalid_state` if the cache was never
  /// started.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  result<void> refresh(call_options wait = {});
  /// Asynchronous form of refresh(). `done` runs on the client's executor.
  void async_refresh(handler<void> done, call_options wait = {});
  /// Like refresh(), but waits only for the changes up to `zxid`, such as the stat_t::mzxid of your own write or a
  /// fencing token. It sends no request if the snapshot is already that new, and otherwise one. It relies on events, so it
  /// misses a write that happened while this client had no permission to read the znode.
  result<void> wait_for(std::int64_t zxid, call_options wait = {});
  /// Asynchronous form of wait_for(). `done` runs on the client's executor.
  void async_wait_for(std::int64_t zxid, handler<void> done, call_options wait = {});

  /// Reports the current snapshot, and then each new one, even if only its `state` or `as_of` changed. Changes in quick
  /// succession may be coalesced, but the latest state is always reported. The handler runs on the client's executor.
  /// Unchanged subtrees are the same objects in both snapshots, so you can compare them by pointer.
  ///
  /// This function does not start the watch. Call start() before or after it.
  [[nodiscard]] subscription observe(unique_function<void(const tree_snapshot&)> handler);

 private:
  std::unique_ptr<recipes::cache_handle> hub_;
};

}  // namespace zkr

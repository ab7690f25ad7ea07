#pragma once

/// @file
/// A local copy of one znode that is kept up to date.
///
/// See docs/recipes/caches.md.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/cached_tree.hpp"

namespace zkr {

namespace recipes {
struct cache_handle;
}

/// Options for a node_cache.
struct node_cache_options {
  std::string path;  ///< The znode to cache. It need not exist.
};

/// The state of a node_cache at one moment. It is cheap to copy.
struct node_snapshot {
  /// The data and metadata, read atomically. It is null if the znode does not exist, has not been read yet, or cannot
  /// be read.
  snapshot_ptr<zkr::node> node = nullptr;
  freshness state = freshness::suspended;  ///< Whether the snapshot is up to date.
  /// The snapshot contains every change up to this zxid, and possibly later ones. It is 0 if nothing has been read yet.
  std::int64_t as_of = 0;
  /// Set if the znode cannot be read (`no_auth`). After another error from the server, or if the cache has stopped
  /// (`closed`), this is its last state.
  std::optional<error> problem = std::nullopt;
};

/// A local copy of one znode that stays up to date across reconnects, session expiry, and deletion and recreation of
/// the znode.
///
/// Reading the cache does not contact the server, and each snapshot says whether it is fresh. A znode that was deleted
/// and recreated counts as changed even if it has the same version. Changes in quick succession may be coalesced, but
/// the latest state is always reported.
///
/// node_snapshot::as_of never decreases while the ensemble keeps its data, because in a new session the cache first has
/// a quorum confirm that its server is up to date. It starts over if the ensemble was restored from a backup or
/// restarted empty. See docs/recipes/caches.md.
///
/// @par Thread safety
/// All member functions are thread-safe.
class node_cache {
 public:
  /// Creates the cache. It does not contact the server until you call start().
  node_cache(operations client, node_cache_options options);
  /// Takes over the state of another object.
  node_cache(node_cache&&) noexcept;
  /// Stops this cache, and takes over the state of the other one.
  node_cache& operator=(node_cache&&) noexcept;
  /// Stops the cache without waiting. Subscriptions from observe() receive a final snapshot with the problem `closed`.
  ~node_cache();

  /// Starts watching the znode and waits until the snapshot is fresh for the first time.
  ///
  /// @param wait Timeout (default: 15 s) and stop token. The cache keeps running after the wait ends, and you can call
  ///   start() again to wait longer. A timeout of zero starts it without waiting.
  /// @par Errors
  /// - `no_auth` or another error from the server: the znode cannot be read. The cache retries periodically.
  /// - `timed_out`, `cancelled`, `closed`, `invalid_path`.
  /// - `invalid_state`: the session was resumed and has not been adopted (see client::adopt_session()). The cache has
  ///   stopped.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  result<void> start(call_options wait = {});
  /// Asynchronous form of start(). `done` runs on the client's executor.
  void async_start(handler<void> done, call_options wait = {});

  /// Returns the current snapshot without contacting the server or waiting.
  /// Until start() is called, its `problem` is `invalid_state`.
  [[nodiscard]] node_snapshot snapshot() const;

  /// Waits until the snapshot contains every change that any client committed before this call. It sends one request
  /// that a quorum must acknowledge, and then reads the znode again.
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// `timed_out`, `cancelled`, `closed`, `would_deadlock`, or `invalid_state` if the cache was never started.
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
  ///
  /// This function does not start the watch. Call start() before or after it.
  [[nodiscard]] subscription observe(unique_function<void(const node_snapshot&)> handler);

 private:
  std::unique_ptr<recipes::cache_handle> hub_;
};

}  // namespace zkr

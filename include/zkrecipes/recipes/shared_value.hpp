#pragma once

/// @file
/// A value that several processes update by compare-and-set.
///
/// See docs/recipes/shared_value.md.

#include <memory>
#include <optional>
#include <string>

#include "zkrecipes/client.hpp"

namespace zkr {

namespace recipes {
class versioned_node;
}

/// Options for a shared_value.
struct shared_value_options {
  /// The znode that holds the value. `get()`, `set()` and `update()` create it if it is missing. Missing parents are
  /// created as persistent znodes.
  std::string path;
  std::string initial = {};  ///< The value of a newly created znode.
  /// ACL for the value's znode and the marker znodes under it. It must give this client the read, write, create and
  /// delete permissions. If it is empty, client_options::default_acl is used.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// A value that many processes can read and modify without losing updates.
///
/// The value is the data of a persistent znode. It is compatible with Curator's `SharedValue` and with any client that
/// writes by compare-and-set.
///
/// Each write also updates an ephemeral marker znode, `receipt-<uuid>`, under the value's znode in the same
/// transaction. After a connection loss, the marker shows whether the write was applied, even if other clients have
/// written since. The write is retried only if it was not applied. The markers are deleted when this object is
/// destroyed and its calls have completed. See docs/recipes/shared_value.md.
///
/// @par Thread safety
/// All member functions are thread-safe. Copies share their marker znodes.
class shared_value {
 public:
  /// Creates a handle for the value. The constructor does not contact the server.
  shared_value(operations client, shared_value_options options);

  /// Reads the value, and creates the znode if it is missing. The result comes from the connected server and may be
  /// stale.
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// - `timed_out`, `cancelled`, `session_lost`, `closed`, `invalid_path`, or an error from the server such as
  ///   `no_auth`.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<node> get(call_options wait = {});
  /// Asynchronous form of get(). `done` runs on the client's executor.
  void async_get(handler<node> done, call_options wait = {});

  /// Replaces the value if no client has written it since `seen`.
  ///
  /// @param value The new value.
  /// @param seen The metadata that get(), update(), set() or an earlier try_set() returned.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @return The metadata after the write, or `std::nullopt` if another client wrote first.
  /// @par Errors
  /// - The errors of get(). The outcome is unknown if the wait or the session ended after the write was sent, or if
  ///   another client deleted the marker znode.
  /// - `no_node`: the value's znode was deleted, or has not been created yet.
  /// - `too_large`: the value does not fit in a request.
  /// @par Cancellation
  /// You can cancel at any time, but the outcome may then be unknown.
  [[nodiscard]] result<std::optional<stat_t>> try_set(std::string value, const stat_t& seen, call_options wait = {});
  /// Asynchronous form of try_set(). `done` runs on the client's executor.
  void async_try_set(std::string value, const stat_t& seen, handler<std::optional<stat_t>> done,
                     call_options wait = {});

  /// A function that computes the next value from the current one, or returns `std::nullopt` to leave it unchanged.
  using change = unique_function<std::optional<std::string>(const std::string& current)>;
  /// Reads the value, applies `how` and writes the result, retrying if another client writes first.
  ///
  /// `how` runs once per attempt, and never after the call has completed. update() runs it on the calling thread, and
  /// async_update() on the client's executor.
  ///
  /// @return The znode as it was written, or as it was read if `how` left it unchanged.
  /// @par Errors
  /// The errors of try_set(). If `how` throws, update() lets the exception through, and async_update() fails with
  /// `invalid_argument`.
  [[nodiscard]] result<node> update(change how, call_options wait = {});
  /// Asynchronous form of update(). `done` runs on the client's executor.
  void async_update(change how, handler<node> done, call_options wait = {});

  /// Replaces the value unconditionally. It is an update() that always returns `value`.
  [[nodiscard]] result<node> set(std::string value, call_options wait = {});
  /// Asynchronous form of set(). `done` runs on the client's executor.
  void async_set(std::string value, handler<node> done, call_options wait = {});

  /// Reports the current value, and then the value after each change, like operations::watch(). Changes in quick
  /// succession may be coalesced, but the latest state is always reported.
  [[nodiscard]] subscription watch(unique_function<void(const node_change&)> handler);

 private:
  operations client_;
  std::shared_ptr<recipes::versioned_node> node_;
};

}  // namespace zkr

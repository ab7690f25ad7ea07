#pragma once

/// @file
/// A distributed atomic counter and ID allocator.
///
/// See docs/recipes/counter.md.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "zkrecipes/client.hpp"

namespace zkr {

namespace recipes {
class versioned_node;
}

/// How a counter is encoded in its znode.
enum class counter_format {
  int64,  ///< 8 bytes, big-endian, as in Curator's `DistributedAtomicLong`.
  int32,  ///< 4 bytes, big-endian, as in Curator's `SharedCount` and `DistributedAtomicInteger`.
  text,   ///< Decimal digits, as in kazoo's `Counter`.
};

/// Options for a counter.
struct counter_options {
  /// The znode that holds the number. Every function except `watch()` creates it if it is missing. Missing parents are
  /// created as persistent znodes.
  std::string path;
  /// The value of a counter whose znode is missing, or was created without data. It must fit the format.
  std::int64_t initial = 0;
  /// The encoding of the number. All clients of a counter must use the same one.
  counter_format format = counter_format::int64;
  /// ACL for the counter's znode and the marker znodes under it. It must give this client the read, write, create and
  /// delete permissions. If it is empty, client_options::default_acl is used.
  acl_list acl = {};
  /// ACL for parent znodes that the recipe has to create. If it is empty, client_options::default_acl is used.
  acl_list parent_acl = {};
};

/// A range of unique IDs, from `first` to `first + count - 1`.
struct id_block {
  std::int64_t first = 0;  ///< The first ID.
  std::int64_t count = 0;  ///< The number of IDs.
  /// Compares all members.
  friend bool operator==(const id_block&, const id_block&) = default;
};

/// A notification from counter::watch().
struct counter_change {
  std::optional<std::int64_t> value;  ///< The value. It is unset if the znode is missing or unreadable.
  /// Why the value cannot be read: `no_auth`, `data_inconsistency` (the data is not a number) or `closed`.
  std::optional<error> problem;
};

/// A counter that many processes can update atomically, and that can allocate unique IDs.
///
/// Each addition is applied at most once. Even after a lost reply and writes by other clients, the call reports whether
/// it was applied, using marker znodes as shared_value does. The outcome is unknown only if the wait or the session
/// ends before that is resolved.
///
/// A znode that another client has emptied has no number until you call set(). An update that would overflow the format is rejected. See docs/recipes/counter.md.
///
/// An object applies its calls in order, and those that wait at the same time share one write. With a round trip of
/// 10 ms, the default timeout of 15 s allows for about 1,000 clients that add at once.
///
/// Data in the wrong format is an error, except that counter_format::int32 cannot tell four characters from a number.
/// Curator and kazoo may apply one of their own additions twice after a lost reply.
///
/// @par Thread safety
/// All member functions are thread-safe. Copies share their marker znodes.
class counter {
 public:
  /// Creates a handle for the counter. The constructor does not contact the server.
  counter(operations client, counter_options options);

  /// Reads the value, and creates the znode if it is missing. The result comes from the connected server and may be
  /// stale.
  ///
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// - `data_inconsistency`: the znode's data is not a number in this format, or another client has emptied it.
  /// - `invalid_argument`: counter_options::initial does not fit the format.
  /// - `timed_out`, `cancelled`, `session_lost`, `closed`, `invalid_path`, or an error from the server such as
  ///   `no_auth`.
  /// - `would_deadlock`: the function was called from a callback.
  /// @par Blocking
  /// The call blocks for at most `wait.timeout` plus 100 ms.
  [[nodiscard]] result<std::int64_t> get(call_options wait = {});
  /// Asynchronous form of get(). `done` runs on the client's executor.
  void async_get(handler<std::int64_t> done, call_options wait = {});

  /// Adds to the counter, retrying if another client writes first.
  ///
  /// @param delta The amount to add, which may be negative. If it is 0, nothing is written.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @return The value after this addition.
  /// @par Errors
  /// - `invalid_argument`: the sum does not fit the format.
  /// - The errors of get() and shared_value::try_set(). The outcome is unknown if the addition may have been applied.
  /// @par Cancellation
  /// You can cancel at any time, but the outcome may then be unknown.
  [[nodiscard]] result<std::int64_t> add(std::int64_t delta = 1, call_options wait = {});
  /// Asynchronous form of add(). `done` runs on the client's executor.
  void async_add(std::int64_t delta, handler<std::int64_t> done, call_options wait = {});

  /// Reserves `count` consecutive IDs, starting at the current value, and advances the counter by `count`.
  ///
  /// Unless the counter is lowered, deleted or restored from a backup, the calls on this znode never return an ID twice.
  /// IDs can be skipped. That happens after an error, and if the session ends before an addition is resolved, in which
  /// case the function reserves another block.
  ///
  /// IDs also repeat if the znode is a container, or if you copy a counter whose znode was emptied. That copy looks
  /// new, and restarts at counter_options::initial.
  ///
  /// @param count The number of IDs, at least 1.
  /// @param wait Timeout (default: 15 s) and stop token.
  /// @par Errors
  /// The errors of add(), and `invalid_argument` if `count` is less than 1. It is safe to retry after any error.
  [[nodiscard]] result<id_block> allocate(std::int64_t count, call_options wait = {});
  /// Asynchronous form of allocate(). `done` runs on the client's executor.
  void async_allocate(std::int64_t count, handler<id_block> done, call_options wait = {});

  /// Sets the counter to `value`, regardless of its current value. This also repairs a znode that was emptied.
  ///
  /// For such a repair, pass a number above every ID that was allocated.
  ///
  /// @par Errors
  /// The errors of add().
  [[nodiscard]] result<void> set(std::int64_t value, call_options wait = {});
  /// Asynchronous form of set(). `done` runs on the client's executor.
  void async_set(std::int64_t value, handler<void> done, call_options wait = {});

  /// Sets the counter to `next` if its value is `expected`.
  ///
  /// @return True if this call set the value, and false if the value was not `expected`.
  /// @par Errors
  /// The errors of add().
  [[nodiscard]] result<bool> compare_and_set(std::int64_t expected, std::int64_t next, call_options wait = {});
  /// Asynchronous form of compare_and_set(). `done` runs on the client's executor.
  void async_compare_and_set(std::int64_t expected, std::int64_t next, handler<bool> done, call_options wait = {});

  /// Reports the current value, and then the value after each change, across reconnects and session expiry. Changes in
  /// quick succession may be coalesced, but the latest state is always reported.
  [[nodiscard]] subscription watch(unique_function<void(const counter_change&)> handler);

 private:
  operations client_;
  counter_format format_;
  std::shared_ptr<recipes::versioned_node> node_;
};

}  // namespace zkr

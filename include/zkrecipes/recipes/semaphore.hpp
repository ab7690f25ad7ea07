#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/held_lock.hpp"

namespace zkr {

struct semaphore_options {
  /// The semaphore's directory; missing parents are created as containers. Curator's InterProcessSemaphoreV2 path.
  std::string path;
  /// How many permits there are; at least 1. Nothing on the server says it: every process has to name the same number.
  std::int32_t permits = 1;
  /// Who we are, for `contenders`: the data of our nodes; any text, readable by whom the ACL lets read.
  std::string id = {};
  /// Of the contenders' nodes. Empty: everybody everything.
  acl_list acl = {};
  /// Of directories that have to be created. Empty: everybody everything.
  acl_list parent_acl = {};
};

/// The grant that a semaphore hands out: one permit or several, kept and given back together. Destroying it gives them
/// back.
///
/// Its fencing token says whose it is. It does not order: several hold permits at a time, and a resource that refuses
/// smaller tokens would refuse some of them.
class [[nodiscard]] permit : public grant {
 public:
  permit() noexcept = default;
  explicit permit(std::shared_ptr<detail::grant_state> state, std::int32_t count = 1) noexcept
      : grant(std::move(state)), count_(count) {}
  permit(grant&& given, std::int32_t count) noexcept : grant(std::move(given)), count_(count) {}

  /// How many of the semaphore's permits it stands for.
  [[nodiscard]] std::int32_t count() const noexcept { return count_; }

 private:
  std::int32_t count_ = 0;
};

/// Permits of which all processes together hold a fixed number at a time, in the order of arrival.
///
/// Layout: Curator's InterProcessSemaphoreV2, byte for byte: a lock below `locks`, whose holder takes its permits below
/// `leases`. Only the first in line watches the permits; everybody else watches the one before it. Each acquisition is a
/// contender of its own: one that is made while this process holds all permits waits for itself. The object may be
/// destroyed while permits are held.
class semaphore {
 public:
  semaphore(operations client, semaphore_options options);

  /// Acquires permits, waiting for earlier contenders, over lost sessions too (which cost the place in the line).
  ///
  /// @param wait    `timeout`: longest wait, unset = no limit; `stop`: ends the wait early.
  /// @param count   how many, all or none: 1 to `permits`. Whoever is first in line waits until there are so many, and
  ///                nobody behind it is served before.
  /// @return        the permits; destroying it gives them back.
  /// @par Errors    timed_out, cancelled: the contender's nodes are removed in the background. closed. no_auth and the
  ///                like: the ACL forbids it, nothing is left. invalid_path, invalid_argument (`count`, `permits`).
  ///                would_deadlock: called from a callback.
  /// @par Blocking  yes, at most `timeout` + 100 ms.
  /// @par Threads   safe on one object from several threads.
  /// @par Cancellation  safe at any moment, also when the reply to a create was lost.
  [[nodiscard]] result<permit> acquire(call_options wait = {}, std::int32_t count = 1);
  /// The same without blocking; `done` runs on the client's executor.
  void async_acquire(handler<permit> done, call_options wait = {}, std::int32_t count = 1);

  /// Acquires permits if they are free and nobody is in line: waits for the server, not for other contenders.
  ///
  /// @param wait    `timeout`: longest wait for the server; unset: 15 s.
  /// @return        the permits; unset where too few are free, or where another contender is in line, be it that it is
  ///                about to be served: of several who try at the same moment one is certain to be served, the others are
  ///                not. The nodes that were made to find that out are removed in the background.
  /// @par Errors, Blocking, Threads, Cancellation  as acquire.
  [[nodiscard]] result<std::optional<permit>> try_acquire(call_options wait = {}, std::int32_t count = 1);
  void async_try_acquire(handler<std::optional<permit>> done, call_options wait = {}, std::int32_t count = 1);

  /// Who holds permits, a line each, and behind them the first in line, who waits for more. A view of this client's
  /// server, maybe already history.
  ///
  /// @param wait    `timeout` unset: 15 s.
  /// @par Errors    timed_out, cancelled, closed, no_auth, invalid_path, would_deadlock.
  /// @par Blocking  yes, at most `timeout` + 100 ms.
  [[nodiscard]] result<std::vector<lock_contender>> contenders(call_options wait = {});

 private:
  operations client_;
  semaphore_options options_;
  std::shared_ptr<void> reading_;  // recipes::keep_reading
};

}  // namespace zkr

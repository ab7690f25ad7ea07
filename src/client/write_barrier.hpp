#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/session/write_barrier_reply.hpp"
#include "zkrecipes/operations.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::detail {

/// A transaction that changes nothing.
[[nodiscard]] inline transaction write_barrier_transaction(const std::string& path) {
  transaction nothing;
  nothing.check(path);
  return nothing;
}

/// Sends a write barrier, after which reads show every write that the ZooKeeper leader has accepted so far. See
/// recipes::fence for the writes that arrive later.
///
/// The barrier is a transaction that changes nothing. A quorum must commit it after all earlier proposals. The server
/// that replies has applied it, and so has every server that the session moves to later. ZooKeeper's sync is not
/// enough. A leader answers the syncs of its own clients at once, even if it has proposals that it has not applied yet,
/// and a leader that does not know that it was deposed answers all syncs.
///
/// @param done  If the connection was lost, it gets an error with outcome::not_applied, and nothing is guaranteed. Send
///              the barrier again, and then read again.
inline void async_write_barrier(const operations& client, const std::string& path, handler<void> done,
                                call_options wait = {}) {
  auto answered = [done = std::move(done)](const result<std::vector<transaction_result>>& answer) mutable {
    if (answer || is_barrier_committed(answer.error().code())) return done({});
    const auto& why = answer.error();
    done(error(why.code(), "fence", why.path(), why.detail()));
  };
  operations(client).async_commit(write_barrier_transaction(path), std::move(answered), std::move(wait));
}

}  // namespace zkr::detail

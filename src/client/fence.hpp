#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/session/fence_reply.hpp"
#include "zkrecipes/operations.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::detail {

/// A transaction that changes nothing.
[[nodiscard]] inline transaction fence_transaction(const std::string& path) {
  transaction nothing;
  nothing.check(path);
  return nothing;
}

/// Makes later reads show every write that the leader has accepted so far. See recipes::fence for the writes that come later.
///
/// A transaction that changes nothing: a majority has to agree to it, behind everything that it agreed to before, and the
/// server that answers has applied it, as has every server that the session moves to later. ZooKeeper's sync is not enough
/// for that: a leader answers its own clients' at once, whatever it has proposed and not applied yet, and one that is
/// deposed and does not know it answers everybody's.
///
/// @param done  where the connection was lost, a failure with outcome::not_applied: nothing is settled. Fence again, and
///              read again.
inline void async_fence(const operations& client, const std::string& path, handler<void> done, call_options wait = {}) {
  auto answered = [done = std::move(done)](const result<std::vector<transaction_result>>& answer) mutable {
    if (answer || settles(answer.error().code())) return done({});
    const auto& why = answer.error();
    done(error(why.code(), "fence", why.path(), why.detail()));
  };
  operations(client).async_commit(fence_transaction(path), std::move(answered), std::move(wait));
}

}  // namespace zkr::detail

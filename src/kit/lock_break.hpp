#pragma once

#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "zkrecipes/operations.hpp"

// The procedure of `zkr break`, which the simulation runs too. docs/design/break.md explains why it is safe.
namespace zkr::detail {

enum class break_result {
  gone,        ///< The holder has deleted its znode, or its session has expired.
  deleted,     ///< The break has deleted the znode.
  unanswered,  ///< The holder's session is alive and has not responded. The znode has its former data again.
  /// The break has given up although `break_request::lease` was set. Another client has written the znode, so the holder may
  /// not have seen the request to stop. Otherwise this is like `unanswered`.
  overwritten,
};

struct break_request {
  std::string path;  ///< The holder's znode.
  /// The epoch znode, if `path` is that of a claim_election; otherwise empty.
  std::string epoch_path = {};
  /// Returns the longest session timeout that the holder may have, as far as is known. A later call may return a larger
  /// value. The value affects only how long the break waits.
  std::function<duration()> longest_session = {};
  /// The holder's session timeout, as the operator states it. If this is unset, the break never deletes an ephemeral znode.
  std::optional<duration> lease = std::nullopt;
  /// Called when the holder has been asked to stop. The holder loses its grant at its next lease renewal.
  std::function<void()> on_asked = {};
  std::stop_token stop = {};
  /// The czxid of the holder's znode, to tell it from a later znode at that path. If it is 0, the first read supplies it.
  std::int64_t czxid = 0;
};

/// Takes a lock, a permit or a leadership from its holder. `done` and the request's functions run where the handlers of
/// `client` run. The break may be stopped, fail or be killed at any moment without allowing two holders.
void async_break(const operations& client, break_request request, handler<break_result> done);

}  // namespace zkr::detail

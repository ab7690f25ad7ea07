#pragma once

#include <optional>
#include <string>

#include "zkrecipes/grant.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr {

/// The grant that an election hands out. Destroying it resigns.
class [[nodiscard]] leadership : public grant {
 public:
  using grant::grant;
  leadership() noexcept = default;
  explicit leadership(grant&& given) noexcept : grant(std::move(given)) {}

  /// Gives the leadership back and waits for the server's verdict. The same as release(wait).
  result<void> resign(call_options wait = {}) { return release(std::move(wait)); }

  /// Replaces the data of the leader's own node, which were its `id`: what `leader`, `participants` and `observe` tell of it
  /// as participant::id from then on. They go with the leadership.
  ///
  /// One transaction with the check of this very grant: who leads no longer changes nothing, whatever he believes. It is
  /// not repeated where its outcome is unknown; it may be, as long as nothing else is set meanwhile.
  ///
  /// @param wait    `timeout` unset: the client's operation_timeout.
  /// @par Errors    ownership_lost: the leadership is over; nothing is changed. Those of operations::commit (too_large,
  ///                no_auth: the candidates' ACL does not let us write; connection_loss, timed_out, cancelled, session_lost,
  ///                closed, perhaps with outcome::unknown). would_deadlock: called from a callback.
  /// @par Blocking  yes, at most `timeout` + 100 ms.
  result<void> set_data(std::string data, call_options wait = {});
  /// The same without blocking; `done` runs on the client's executor (of an empty leadership: within this call).
  void async_set_data(std::string data, handler<void> done, call_options wait = {});
};

/// A candidate as others see it.
struct participant {
  std::string id;
  std::string path;                ///< Its node.
  std::int64_t fencing_token = 0;  ///< What its grants bear, if it leads.
  bool leads = false;              ///< As far as the nodes say; only the leader's own `held()` is certain.

  friend bool operator==(const participant&, const participant&) = default;
};

/// What an observer is told.
struct leader_change {
  std::optional<participant> leader;  ///< Unset: nobody leads.
  std::optional<error> problem;       ///< Set: cannot be read, or the observation has ended (closed).
};

}  // namespace zkr

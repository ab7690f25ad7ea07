#pragma once

#include <cstddef>
#include <vector>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Records the faults of a run, and decides whether they explain why a participant has lost its lease or has been slow. Times count
/// from the start of the run.
class disturbances {
 public:
  explicit disturbances(const exploration_schedule& schedule) noexcept : schedule_(schedule) {}

  /// @param whom The participant that the step has hit, or history_entry::nobody if it has hit the servers.
  void add(step one, std::size_t whom);

  /// Whether the faults until `now`, or the settings of the run, can explain a lost lease or session of participant `whom`.
  /// A closed connection, a short outage or the client's own traffic is no explanation.
  [[nodiscard]] bool explain_loss(std::size_t whom, duration now) const;
  /// Whether participant `whom` was delayed by more than 1/20 of the session timeout soon after its acquisition at the time
  /// `granted`. A new lease is too short to survive such a delay (docs/design/connecting.md). `disconnected` is the time at
  /// which the participant last lost a connection.
  [[nodiscard]] bool explain_early_loss(std::size_t whom, duration granted, duration disconnected, duration now) const;
  /// Whether a fault other than a closed connection can have delayed the participant since `from`.
  [[nodiscard]] bool explain_delay(std::size_t whom, duration from) const;

 private:
  [[nodiscard]] bool settings_allow_lease(std::size_t whom) const;
  /// Returns the total time for which faults may have kept participant `whom` from renewing its lease. Faults that ended
  /// before `from` are ignored.
  [[nodiscard]] duration outage_since(std::size_t whom, duration from, duration reconnect) const;

  const exploration_schedule& schedule_;
  std::vector<step> faults_;
};

}  // namespace zkr::testing

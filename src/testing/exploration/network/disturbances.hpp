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

  /// Whether the faults until `now`, or the settings of the run, can cost the participant its lease or its session. A closed
  /// connection, a short silence and the client's own traffic cannot.
  [[nodiscard]] bool explain_loss(std::size_t whom, duration now) const;
  /// Whether a delay of more than 1/20 of the session timeout has hit the participant soon after it acquired at `granted`. A
  /// new lease is too short to survive such a delay (docs/design/connecting.md). `disconnected` is when the participant last
  /// lost a connection.
  [[nodiscard]] bool explain_early_loss(std::size_t whom, duration granted, duration disconnected, duration now) const;
  /// Whether a fault other than a closed connection can have delayed the participant since `from`.
  [[nodiscard]] bool explain_delay(std::size_t whom, duration from) const;

 private:
  [[nodiscard]] bool settings_allow_lease(std::size_t whom) const;
  /// Returns for how long in total the participant may have been unable to renew its lease, due to faults that end after
  /// `from`.
  [[nodiscard]] duration outage_since(std::size_t whom, duration from, duration reconnect) const;

  const exploration_schedule& schedule_;
  std::vector<step> faults_;
};

}  // namespace zkr::testing

#pragma once

#include <map>

#include "testing/exploration/participant.hpp"

namespace zkr::testing {

class sim_names;

/// Carries out the steps that hinder a reconnect. From then on, it checks that the participant stays in its ensemble, and that
/// each reconnect takes a limited time and a limited number of connections.
class connection_faults {
 public:
  /// If the schedule has such steps, all clients that are created later use host names.
  connection_faults(const exploration_schedule& schedule, simulation& world, recorder& into);

  [[nodiscard]] static bool handles(step_kind kind) noexcept {
    return kind == step_kind::slow_handshakes || kind == step_kind::dns_outage || kind == step_kind::move_server;
  }
  /// Starts the step at index `place`, and returns whether it has an effect.
  bool start(std::size_t place, participant& whom);
  void finish(std::size_t place);
  /// The stage calls this after every event.
  void look();

 private:
  struct victim {
    participant* whom;
    bool is_judged = false;  ///< Whether it is reconnecting, and no fault excuses a delay.
    duration since = {};
    std::size_t connections = 0;  ///< How many it had opened at `since`.
  };

  void check(victim& one);

  const exploration_schedule& schedule_;
  simulation& world_;
  recorder& into_;
  sim_names* names_ = nullptr;
  duration slowest_handshake_ = {};
  std::map<std::size_t, victim> victims_;  ///< Keyed by step index.
};

}  // namespace zkr::testing

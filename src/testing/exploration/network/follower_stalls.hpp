#pragma once

#include <map>
#include <memory>

#include "testing/exploration/participant.hpp"

namespace zkr::testing {

class held_write;
class sim_ensemble;

/// Carries out the schedule's steps that stall a follower, so that a write can be applied after its client has reconnected.
class follower_stalls {
 public:
  follower_stalls(const exploration_schedule& schedule, simulation& world, recorder& into)
      : schedule_(schedule), world_(world), into_(into) {}

  [[nodiscard]] static bool handles(step_kind kind) noexcept {
    return kind == step_kind::stall_follower || kind == step_kind::hold_write;
  }
  [[nodiscard]] static bool occur_in(const exploration_schedule& schedule);
  /// Starts the step at index `place`, and returns whether it has an effect.
  bool start(std::size_t place, participant& whom);
  void finish(std::size_t place);
  /// Records in the history when a stalled server holds or releases a write. Call it after every event of the simulation.
  void look();

 private:
  /// The values of step::count in step_kind::stall_follower.
  enum way : std::uint8_t { to_leader, from_leader, both_ways, paused, ways };
  struct stalled_link {
    std::size_t server;
    std::size_t followed;
  };
  struct hold {
    std::shared_ptr<held_write> write;
    std::size_t whom;
    bool was_holding = false;
  };

  void hold_write(std::size_t place, participant& whom);

  const exploration_schedule& schedule_;
  simulation& world_;
  recorder& into_;
  sim_ensemble* ensemble_ = nullptr;
  std::map<std::size_t, stalled_link> links_;  ///< Keyed by step index.
  std::map<std::size_t, hold> holds_;          ///< Keyed by step index.
};

}  // namespace zkr::testing

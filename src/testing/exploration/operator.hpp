#pragma once

#include <deque>
#include <vector>

#include "testing/exploration/contender.hpp"

namespace zkr::testing {

/// Adds runs of `zkr break` and the rest of `schedule_limits::operated` to a schedule, using a separate random generator.
[[nodiscard]] exploration_schedule with_operator(exploration_schedule drawn);

/// Runs the `zkr break` commands of a schedule, each in its own process.
class simulated_operator {
 public:
  simulated_operator(const exploration_schedule& schedule, simulation& world, recorder& into)
      : schedule_(schedule), world_(world), into_(into) {}

  /// Starts and kills the runs of the tool that are due.
  void act(const std::vector<contender*>& contenders);
  /// Whether every run that has started has also ended. No further run starts after this has returned true.
  [[nodiscard]] bool is_done();
  [[nodiscard]] std::size_t successes() const noexcept { return successes_; }

 private:
  struct tool_run {
    simulation::process* process = nullptr;
    client connection;
    time_point dies_at = no_deadline;
    bool ended = false;
  };

  void start(const operator_break& what, const contender& holder);

  const exploration_schedule& schedule_;
  simulation& world_;
  recorder& into_;
  std::size_t next_ = 0;
  std::size_t successes_ = 0;
  std::deque<tool_run> runs_;
};

}  // namespace zkr::testing

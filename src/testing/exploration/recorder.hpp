#pragma once

#include <map>
#include <vector>

#include "testing/exploration/network/disturbances.hpp"
#include "testing/exploration/referee.hpp"

namespace zkr::testing {

/// Records the history of a run, and provides its time.
class recorder {
 public:
  recorder(simulation& world, referee& judge, const exploration_schedule& schedule)
      : faults(schedule), world_(world), began_(world.now()), judge_(judge) {}

  void note(history_entry::kind what, std::size_t whom, std::int64_t number = 0, std::int64_t value = 0,
            std::string_view word = {}) {
    history.push_back({world_.now() - began_, what, whom, number, value, word});
  }
  [[nodiscard]] referee& judge() noexcept { return judge_; }
  [[nodiscard]] duration elapsed() const noexcept { return world_.now() - began_; }
  [[nodiscard]] time_point now() const noexcept { return world_.now(); }

  std::vector<history_entry> history;
  transition_set transitions;
  std::size_t grants = 0;
  disturbances faults;
  /// The session that a participant's next client resumes, by participant number.
  std::map<std::size_t, session_ticket> tickets;

 private:
  simulation& world_;
  const time_point began_;
  referee& judge_;
};

}  // namespace zkr::testing

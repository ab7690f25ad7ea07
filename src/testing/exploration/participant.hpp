#pragma once

#include <map>
#include <memory>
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

/// A simulated process with a client, into which faults are injected. Subclasses define how the client is used. When the
/// process dies, a new participant replaces this one, but this object is kept until the end of the run.
class participant {
 public:
  participant(const exploration_schedule& schedule, simulation& world, recorder& into, std::size_t number);
  participant(const participant&) = delete;
  participant& operator=(const participant&) = delete;
  virtual ~participant() = default;

  enum class state : std::uint8_t { idle, acquiring, holding, stale, closed, dead };
  [[nodiscard]] virtual state now() const noexcept = 0;
  [[nodiscard]] session_state session() const noexcept { return session_; }
  [[nodiscard]] simulation::process& process() noexcept { return process_; }
  [[nodiscard]] operations& client() noexcept { return client_; }
  [[nodiscard]] bool able() const noexcept { return !dead_ && !closed_ && pauses_ == 0; }

  // These functions perform the steps of a schedule. Each returns whether the step had an effect.
  bool close();
  bool open();
  bool crash();
  bool pause();
  bool resume();

  /// Checks whether the servers still have the participant's session. Call it after the servers have expired sessions.
  void look_for_session();
  /// Whether the session has expired, but renewals through a ZooKeeper observer have kept the lease valid. This applies only
  /// to an observer that syncs from a follower. docs/recipes/promises.md does not guarantee mutual exclusion in that case.
  [[nodiscard]] bool has_excused_lease() const;
  /// The rate of a participant's clock relative to the simulation's.
  [[nodiscard]] static double clock_rate(const exploration_schedule& in, std::size_t number) {
    return number < in.clock_rates.size() ? in.clock_rates[number] : 1.0;
  }
  [[nodiscard]] std::size_t number() const noexcept { return number_; }

 protected:
  /// Called when its client closes, to bring the deadlines of pending calls forward.
  virtual void wind_down() = 0;
  /// Called when the process resumes after a pause. Each deadline that has passed during the pause moves to the current time.
  virtual void excuse() = 0;

  /// Registers the start of a call, and returns its number.
  std::size_t begin();
  /// Returns the latest simulation time at which a wait that starts now can end. The participant's own clock measures `wait`.
  [[nodiscard]] time_point end_of(duration wait) const;
  void look_at_lease();
  [[nodiscard]] bool dead() const noexcept { return dead_; }
  [[nodiscard]] bool closed() const noexcept { return closed_; }
  [[nodiscard]] bool paused() const noexcept { return pauses_ > 0; }
  [[nodiscard]] recorder& into() noexcept { return into_; }

 private:
  class listener;

  /// Reports a violation unless the faults of the run explain why the participant has lost its lease or its session.
  void demand_cause(const std::string& lost);
  /// Updates `covered_until_`, the end of the lease that the guarantees cover. They do not cover a renewal through a
  /// ZooKeeper observer that syncs from a follower.
  void trace_lease();

  const exploration_schedule& schedule_;
  simulation& world_;
  recorder& into_;
  const std::size_t number_;
  simulation::process& process_;
  const std::shared_ptr<listener> listener_;
  zkr::client client_;
  session_state session_ = session_state::connecting;
  std::int64_t gone_ = 0;   ///< Its session, if the servers have expired it and the client does not know yet.
  std::size_t server_ = 0;  ///< The server of its latest connection.
  std::int64_t leased_session_ = 0;
  time_point lease_end_ = time_point::min();  ///< The lease's end at the last check, by the client's clock.
  time_point covered_until_ = no_deadline;    ///< The lease's end without renewals through a ZooKeeper observer.
  std::vector<std::size_t> tasks_;
  bool closed_ = true;
  bool dead_ = false;
  std::size_t pauses_ = 0;  ///< The number of pauses in effect.
};

}  // namespace zkr::testing

#pragma once

#include <map>
#include <memory>
#include <vector>

#include "testing/exploration/participant.hpp"
#include "testing/exploration/rare_events.hpp"
#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// The server faults that are in effect. Each can end independently of the others.
class server_faults {
 public:
  explicit server_faults(simulation& world) : world_(world) {}

  /// Starts the step at index `place`, whose server must already be resolved to a number. Returns whether it
  /// has an effect.
  bool start(std::size_t place, const step& one);
  void finish(std::size_t place);

 private:
  /// Whether this server has an active fault of this kind.
  [[nodiscard]] bool active(step_kind which, std::size_t server) const;
  void cut(const step& one);

  simulation& world_;
  std::map<std::size_t, step> active_;  ///< Keyed by step index.
};

/// Plays a schedule in a simulation, and injects its faults into the participants. Subclasses define what the
/// participants do, and how that is checked.
class stage {
 public:
  stage(const exploration_subject& recipe, const exploration_schedule& schedule, const exploration_bounds& bounds);
  stage(const stage&) = delete;
  stage& operator=(const stage&) = delete;
  virtual ~stage() = default;

 protected:
  /// Creates a participant in a new process.
  virtual std::unique_ptr<participant> enter(std::size_t number) = 0;
  /// Called when a closed or dead participant is back.
  virtual void begin_again(std::size_t number) = 0;
  /// Called when a participant has closed its client or died.
  virtual void gone(std::size_t /*number*/) {}
  /// Performs a step that is not a fault. Returns whether it has an effect.
  virtual bool act(const step& one, participant& whom) = 0;
  /// Called before the server loses its data. Returns false to prevent that.
  virtual bool wipe() = 0;
  /// Called after every event.
  virtual void look() = 0;

  void add(std::size_t number);
  void play_steps();
  /// Ends all faults. If a step has deleted the recipe's znodes or restored a snapshot, the function also waits until the
  /// leases from before that step have expired.
  void end_faults();
  /// After all clients have closed, checks that every call completes and that none of the recipe's znodes remain.
  void clean_up(const std::vector<std::string>& own_nodes);
  /// Runs the simulation. Returns true if `condition` became true within `limit`, without a violation.
  template <typename Condition>
  bool until(Condition condition, duration limit) {
    const auto end = world_.now() + limit;
    const bool met = world_.run_until(
        [&] {
          events_.look();
          look_for_livelock();
          look();
          return failed() || condition();
        },
        limit);
    if (!met) world_.run_for(end - world_.now());
    return met && !failed();
  }
  /// Reports that the recipe has not recovered. If the simulated servers disagree about the data, the function reports the
  /// disagreement instead, because even a correct recipe may then be stuck.
  void no_recovery(const std::string& what);
  /// Returns the finished run.
  exploration_run finish_run();

  [[nodiscard]] bool failed() const noexcept { return judge_.violated().has_value(); }
  [[nodiscard]] duration recovery() const;

  const exploration_schedule& schedule_;
  const exploration_bounds& bounds_;
  referee judge_;
  simulation world_;
  recorder record_{world_, judge_, schedule_};
  exploration_run run_;
  /// Until this time, a server that has lagged may still be applying its backlog. end_faults() sets it.
  time_point caught_up_;

 private:
  /// A step that is still in effect: its index, and the participant that it affects.
  struct lasting {
    std::size_t place;
    std::size_t whom;
  };
  /// A process that opens a session, which a restarted participant later resumes.
  struct predecessor {
    simulation::process* process;
    client connection;
  };

  [[nodiscard]] duration timeouts(double how_many) const;
  [[nodiscard]] std::size_t target(const step& one, std::size_t place) const;
  [[nodiscard]] step with_server(step one) const;
  [[nodiscard]] std::size_t home() const;
  bool start(const step& one, std::size_t place, std::size_t number);
  bool start_on_servers(const step& one, std::size_t place);
  bool perform(const step& one, std::size_t place, participant& whom);
  bool disturb(const step& one, participant& whom);
  void step_clock(std::size_t number, duration by);
  void finish(const lasting& fault);
  void start_predecessor(std::size_t place, duration session_timeout);
  void pass_session_on(const lasting& crash);
  void look_for_livelock();

  server_faults servers_{world_};
  rare_events events_;
  time_point instant_ = {};
  std::size_t events_in_instant_ = 0;
  std::map<const participant*, std::size_t> cuts_;   ///< The number of partitions in effect.
  std::map<std::size_t, duration> clock_offsets_;    ///< Keyed by participant number.
  std::map<std::size_t, predecessor> predecessors_;  ///< Keyed by the index of the crash step.
  std::vector<std::unique_ptr<participant>> dead_participants_;
  std::vector<std::unique_ptr<participant>> all_;
};

}  // namespace zkr::testing

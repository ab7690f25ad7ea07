#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "testing/exploration/network/follower_stalls.hpp"
#include "testing/exploration/participant.hpp"
#include "testing/exploration/quota_keeper.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::testing {

class sim_names;

/// Carries out the steps that hinder a reconnect. After such a step, this class checks that the participant never joins
/// another ensemble, and that each reconnect takes a limited time and a limited number of connections.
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
  /// Call this after every event of the simulation.
  void look();

 private:
  struct victim {
    participant* whom;
    bool is_judged = false;  ///< The client is reconnecting, and no fault excuses a delay.
    duration since = {};
    std::size_t connections = 0;  ///< The number of connections that the client had opened at `since`.
  };

  void check(victim& one);

  const exploration_schedule& schedule_;
  simulation& world_;
  recorder& into_;
  sim_names* names_ = nullptr;
  duration slowest_handshake_ = {};
  std::map<std::size_t, victim> victims_;  ///< Keyed by step index.
};

/// Carries out step_kind::load: a participant moves a lot of data over the connection that also carries its lease. This class
/// checks that each load ends in time.
class bulk_loads {
 public:
  bulk_loads(const exploration_schedule& schedule, simulation& world, recorder& into);

  /// Returns false if the znodes do not exist yet, or if the participant cannot act or has a load already.
  bool start(const step& one, participant& whom);
  /// Call this after every event of the simulation.
  void look();
  [[nodiscard]] bool is_busy() const noexcept { return !running_.empty(); }

 private:
  struct load {
    participant* whom;
    duration began;    ///< When the load started, or the client last reconnected.
    duration allowed;  ///< For how long the load may run if nothing disturbs it.
    std::shared_ptr<std::size_t> open_calls;
    std::optional<tree_cache> cache = std::nullopt;
    /// How many times the load may read the tree. After a reconnect, a cache finishes the reads that it has sent, and then
    /// reads the tree again.
    int passes = 1;
  };

  void draw_sizes();
  void create_znodes();
  [[nodiscard]] duration time_for(std::size_t bytes, std::size_t round_trips) const;

  const exploration_schedule& schedule_;
  simulation& world_;
  recorder& into_;
  std::vector<std::size_t> sizes_;
  client writer_;
  std::list<load> running_;
};

/// Carries out the rare events of a schedule, such as the restore of a snapshot. The class tells the referee which
/// violations each event excuses, and for how long.
class rare_events {
 public:
  struct limits {
    duration recovery;   ///< After this time, all leases have expired and all clients know what has happened.
    duration abandoned;  ///< How long a session may outlive the last reply that its client got.
  };

  rare_events(const std::vector<std::string>& trees, const exploration_schedule& schedule, limits within,
              simulation& world, recorder& into)
      : trees_(trees), schedule_(schedule), limits_(within), world_(world), into_(into) {}

  /// Starts the step at index `place`, which affects the servers' data or clocks. Returns whether it has an effect.
  bool start(std::size_t place);
  /// Starts the step at index `place`, which affects a live process. Returns whether it has an effect.
  bool start(std::size_t place, participant& whom);
  /// Ends a step that has a duration.
  void finish(std::size_t place);
  /// To be called after every event of the simulation.
  void look() {
    if (world_.now() >= leases_pass_at_) end_excuse();
    connections_.look();
    stalls_.look();
    if (quota_) quota_->look();
    if (loads_.is_busy()) loads_.look();
  }
  /// Whether a load is running, or the operator is still deleting znodes or lifting a quota.
  [[nodiscard]] bool is_busy() const { return loads_.is_busy() || deleting_ || (quota_ && !quota_->is_done()); }

 private:
  /// A process that cannot authenticate or gets no replies.
  struct outage {
    simulation::process* process;
    std::int64_t session;
  };

  bool delete_trees(std::size_t place);
  void delete_from(std::size_t tree);
  void delete_at_once(std::size_t tree);
  void recreate();
  void end_deletion();
  bool set_quota(std::size_t room);
  bool age_versions(std::size_t writes_left);
  void begin_loss();
  void end_loss();
  void end_excuse();
  void end_outage(const step& one, const outage& of);
  [[nodiscard]] bool is_overdue(const step& outage_step) const;

  const std::vector<std::string>& trees_;
  const exploration_schedule& schedule_;
  const limits limits_;
  simulation& world_;
  recorder& into_;
  std::map<std::size_t, std::size_t> snapshots_;  ///< Keyed by step index.
  std::map<std::size_t, outage> outages_;         ///< Keyed by step index.
  time_point insist_after_{};                     ///< From then on, the operator deletes only with transactions.
  std::optional<std::size_t> deleting_;           ///< The index of the step that the operator is carrying out.
  client operator_;
  connection_faults connections_{schedule_, world_, into_};
  follower_stalls stalls_{schedule_, world_, into_};
  std::optional<quota_keeper> quota_;
  bulk_loads loads_{schedule_, world_, into_};
  time_point leases_pass_at_ = no_deadline;
};

}  // namespace zkr::testing

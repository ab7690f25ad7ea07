#pragma once

#include <map>
#include <string>
#include <vector>

#include "testing/exploration/network/bulk_loads.hpp"
#include "testing/exploration/network/connection_faults.hpp"
#include "testing/exploration/network/follower_stalls.hpp"
#include "testing/exploration/participant.hpp"
#include "testing/exploration/quota_keeper.hpp"

namespace zkr::testing {

/// Carries out the rare events of a schedule, and tells the referee what they excuse and for how long.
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

#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "testing/sim_member.hpp"
#include "testing/sim_quorum.hpp"

namespace zkr::testing {

/// Models an ensemble as its clients can observe it. The servers apply the same log, each at its own pace, and leaders
/// come and go. This class picks the leader from what each server can reach. There is no election protocol.
class sim_ensemble final : public sim_quorum {
 public:
  /// `has_output` is called with the index of a server that has something to send.
  sim_ensemble(sim_world& world, settings rules, std::function<void(std::size_t)> has_output);

  [[nodiscard]] sim_member& member(std::size_t which) { return *members_.at(which); }
  [[nodiscard]] sim_wires& wires() noexcept override { return wires_; }
  /// The serving leader with the newest epoch, if there is one.
  [[nodiscard]] std::optional<std::size_t> leader() const;
  /// The server that has applied the most transactions.
  [[nodiscard]] const sim_member& most_up_to_date() const;

  /// Makes all requests wait in the leader's queue for the next `span`. Handshakes do not wait, and so overtake the requests.
  void occupy_leader(duration span);

  [[nodiscard]] std::size_t take_snapshot();
  /// All members must have been killed. The next leader begins an epoch that no client has seen.
  void restore_snapshot(std::size_t which);

 private:
  void look(std::size_t which) override;
  void expire(backend::session_id which) override;
  void try_once(sim_member& who);
  void find_master(sim_member& observer);
  [[nodiscard]] bool is_there(const sim_member& other, const sim_member& for_whom) const;

  std::vector<sim_log> snapshots_;
  sim_wires wires_;
  // The members are declared last, because their destructors use the wires to close their connections.
  std::vector<std::unique_ptr<sim_member>> members_;
};

}  // namespace zkr::testing

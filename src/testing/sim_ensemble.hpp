#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "testing/sim_member.hpp"
#include "testing/sim_quorum.hpp"

namespace zkr::testing {

/// An ensemble as its clients can observe it: members that apply the same log, each in its time, and leaders that come
/// and go. Who leads is decided here, by what each member can reach, and not by a protocol between them.
class sim_ensemble final : public sim_quorum {
 public:
  /// @param has_output  called with the member that has something to send.
  sim_ensemble(sim_world& world, settings rules, std::function<void(std::size_t)> has_output);

  [[nodiscard]] sim_member& member(std::size_t which) { return *members_.at(which); }
  [[nodiscard]] sim_wires& wires() noexcept override { return wires_; }
  /// The leader of the newest epoch that serves.
  [[nodiscard]] std::optional<std::size_t> leader() const;
  /// The member that has applied most.
  [[nodiscard]] const sim_member& foremost() const;

  /// Requests wait in the leader's queue for this long from now on, while handshakes overtake them.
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
  std::vector<std::unique_ptr<sim_member>> members_;  // which hang up when they go
};

}  // namespace zkr::testing

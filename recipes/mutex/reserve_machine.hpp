#pragma once

#include <string>
#include <vector>

#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/reservation_name.hpp"

namespace zkr::recipes {

/// Waits in the queue as an ephemeral contender, followed by two placeholder znodes (*pads*). At its turn, it replaces
/// the three znodes with a persistent reservation. PROTOCOL.md explains why, and test/models/reservation.pml checks it.
class reserve_machine final : public contender_machine {
 public:
  /// Emitted on success. Its `number` is the fencing token.
  static constexpr int emit_reserved = emit_taken + 1;

  /// @param queue  `queue.id` is the reservation's ID.
  reserve_machine(contender_settings queue, duration idle_limit);

 private:
  [[nodiscard]] std::string own_uuid() const override;
  void join(std::string stem) override;
  void find_position(const std::vector<contender>& queue) override;
  void on_turn() override;
  void withdraw() override;
  void on_cancel() override;
  void on_session_over() override;

  [[nodiscard]] std::string key_digits() const;
  void watch_call(const std::string& pad);
  void on_joined(const std::string& stem, settled<committed> made);
  void on_join_lost(const std::vector<std::string>& stems);
  void on_own_stat(settled<stat_t> own);
  void adopt(const std::string& reservation, const reservation_name& stored);
  void stop_conversion();
  void succeed_with(std::int64_t token);

  reservation_name name_;
  std::vector<std::string> pads_;
  std::string watched_call_;  // The path of a pad of the first waiting `reserve` call that may have our ID.
  bool needs_parents_ = false;
};

}  // namespace zkr::recipes

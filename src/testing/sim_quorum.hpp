#pragma once

#include <functional>
#include <utility>

#include "testing/sim_server.hpp"
#include "testing/sim_wires.hpp"

namespace zkr::testing {

/// The part of sim_ensemble that its members and leaders use.
class sim_quorum {
 public:
  struct settings {
    std::size_t members;
    std::size_t sync_limit;
    std::size_t observers = 0;
    bool observer_masters = false;
  };
  sim_quorum(sim_world& world, settings rules, std::function<void(std::size_t)> has_output)
      : world_(world), rules_(rules), has_output_(std::move(has_output)) {}
  virtual ~sim_quorum() = default;

  [[nodiscard]] std::size_t size() const noexcept { return rules_.members; }
  /// Counts session expiries, once for each server that applies one.
  [[nodiscard]] std::size_t expirations() const noexcept { return expirations_; }
  void note_expiry() noexcept { ++expirations_; }
  [[nodiscard]] std::size_t majority() const noexcept { return (size() - rules_.observers) / 2 + 1; }
  [[nodiscard]] bool votes(std::size_t member) const noexcept { return member + rules_.observers < size(); }
  /// Whether the member is an observer that syncs from a follower instead of the leader.
  [[nodiscard]] bool has_master(std::size_t member) const noexcept { return rules_.observer_masters && !votes(member); }
  [[nodiscard]] std::int64_t sync_limit() const noexcept { return static_cast<std::int64_t>(rules_.sync_limit); }
  /// How long a leader and a follower tolerate each other's silence.
  [[nodiscard]] duration sync_timeout() const { return sync_limit() * world_.rules.tick_time; }
  [[nodiscard]] std::uint64_t next_stream() noexcept { return ++last_stream_; }
  void has_output(std::size_t member) { has_output_(member); }

  [[nodiscard]] virtual sim_wires& wires() noexcept = 0;
  /// Makes a server without a leader search for one until it succeeds.
  virtual void look(std::size_t which) = 0;
  /// Makes the leader expire a session, if there is a leader.
  virtual void expire(backend::session_id which) = 0;

 protected:
  sim_world& world_;

 private:
  const settings rules_;
  const std::function<void(std::size_t)> has_output_;
  std::uint64_t last_stream_ = 0;
  std::size_t expirations_ = 0;
};

}  // namespace zkr::testing

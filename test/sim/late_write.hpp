#pragma once

#include <gtest/gtest.h>

#include "testing/sim_held_write.hpp"

namespace zkr::testing {

/// An ensemble whose followers may stall for five minutes.
[[nodiscard]] inline simulation_options patient_ensemble(std::uint64_t seed = 1) {
  return {.seed = seed, .servers = 3, .sync_limit = 600};
}

/// The same with an observer behind a follower. A late write there does not cost the client its new connection.
[[nodiscard]] inline simulation_options patient_ensemble_with_observer(std::uint64_t seed = 1) {
  return {.seed = seed, .servers = 4, .sync_limit = 600, .observers = 1, .observer_masters = true};
}

/// Holds the next write of a process in a stalled server. The client loses its connection, and goes on at a follower.
class late_write {
 public:
  /// Advances the time until the client is connected to the last server that is not the leader.
  late_write(simulation& world, simulation::process& process, const client& of, held_write_options options = {})
      : world_(world), write_(moved(world, process, of), std::move(options)) {}

  [[nodiscard]] bool holds() const noexcept { return write_.holds(); }
  [[nodiscard]] bool wait_until_held() {
    return world_.run_until([this] { return holds(); });
  }
  /// Lets the late copy reach the leader, and advances the time by 20 ms, in which all servers apply the result.
  void deliver() {
    EXPECT_TRUE(holds()) << "no write was held";
    write_.release();
    world_.run_for(std::chrono::milliseconds(20));
  }

 private:
  static simulation::process& moved(simulation& world, simulation::process& process, const client& of) {
    const auto last = world.server_count() - 1;
    const auto is_connected = [&] { return of.session().state == session_state::connected; };
    EXPECT_TRUE(world.run_until([&] { return is_connected() && world.serves(last) && world.serves(last - 1); }));
    const auto server = world.leader() == last ? last - 1 : last;
    move_to_server(process, server);
    EXPECT_TRUE(world.run_until([&] { return is_connected() && process.server() == server; }));
    return process;
  }

  simulation& world_;
  held_write write_;
};

}  // namespace zkr::testing

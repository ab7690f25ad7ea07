#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "core/virtual_scheduler.hpp"
#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing {

/// The state of a simulated process that the network and the clock need.
struct sim_host final : detail::work_owner {
  /// The faults on the link to one server.
  struct losses {
    bool to_server = false;
    bool to_client = false;
    bool refused = false;  ///< New connections are closed immediately, but nothing is lost.
  };

  /// A function that sees each frame just before the server does. If it returns true, the connection breaks after that
  /// frame.
  using tap = std::function<bool(std::size_t server, std::string_view frame, bool is_handshake)>;

  bool dead = false;
  bool paused = false;  ///< Nothing runs. Its work waits in `held`, and its incoming messages wait in the network.
  bool cut = false;     ///< Partitioned from all servers.
  std::vector<losses> cuts = {};          ///< Indexed by server.
  std::vector<std::size_t> servers = {};  ///< The servers that its clients connect to.
  double clock_rate = 1;                  ///< The rate of its clock relative to the simulation's.
  duration wall_offset = {};              ///< How far its wall clock is ahead of the true time.
  std::vector<unique_function<void()>> held = {};
  std::optional<std::size_t> lose_request_after = std::nullopt;  ///< How many requests pass before one is lost.
  std::optional<std::size_t> lose_reply_after = std::nullopt;
  std::size_t throttle_after = 0;  ///< How many requests pass before the next `to_throttle` are rejected.
  std::size_t to_throttle = 0;
  errc rejection = errc::throttled;  ///< The error with which those requests are rejected.
  std::size_t bytes_per_second = 0;  ///< See simulation_options::bytes_per_second.
  bool deaf = false;                 ///< The frames that servers send to it are dropped.
  login_failure logins = login_failure::none;
  bool handlers_blocked = false;  ///< The handlers of its clients wait in `blocked_handlers`.
  std::vector<unique_function<void()>> blocked_handlers = {};
  duration handshake_delay = {};  ///< How long its handshakes wait at the servers.
  std::size_t connections = 0;    ///< The number of connection attempts.
  bool knows_ensemble = false;    ///< See sim_names::route().
  std::vector<std::weak_ptr<tap>> taps = {};
  /// The process's next connections go to these servers, whichever address it asks for, as if through a load balancer.
  std::vector<std::size_t> detours = {};

  void run(unique_function<void()>& work) override {
    if (dead) return;
    if (paused) {
      held.push_back(std::move(work));
    } else {
      work();
    }
  }
};

}  // namespace zkr::testing

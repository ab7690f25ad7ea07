#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "testing/sim_server.hpp"
#include "testing/sim_world.hpp"

namespace zkr::testing {

/// A standalone server, which applies and answers each request in one step.
class sim_standalone_server final : public sim_server {
 public:
  /// `has_output` is called when a timer may have made the processor produce output.
  sim_standalone_server(sim_world& world, std::function<void()> has_output);

  [[nodiscard]] bool running() const noexcept override { return running_; }
  [[nodiscard]] bool paused() const noexcept override { return paused_; }
  [[nodiscard]] const backend::processor& serving() const noexcept override { return *server_; }
  [[nodiscard]] backend::processor& serving() noexcept override { return *server_; }
  void receive(backend::connection_id from, const std::string& frame, errc rejection) override;
  void forget(backend::connection_id which) override;
  void expire(backend::session_id which) override;

  /// Restarts without any data.
  void restart_empty();
  /// Stops abruptly, and keeps its data.
  void kill();
  /// Starts again. All session timeouts restart.
  void start();
  void pause() { paused_ = true; }
  void resume();
  [[nodiscard]] std::size_t take_snapshot();
  /// The server must have been killed. It continues in a new epoch, as an ensemble of one server does.
  void restore_snapshot(std::size_t which);
  /// See simulation::set_version().
  bool set_version(std::string_view path, std::int32_t version);

 private:
  struct snapshot {
    backend::database znodes;
    /// The timeout of each session in ms. The map is ordered, because sessions expire in the order in which they are added.
    std::map<backend::session_id, std::int32_t> sessions;
  };

  void arm_tick();

  sim_world& world_;
  const std::function<void()> has_output_;
  std::unique_ptr<backend::processor> server_;
  std::vector<snapshot> snapshots_;
  bool running_ = true;
  bool paused_ = false;
  scheduler::timer tick_ = 0;
};

}  // namespace zkr::testing

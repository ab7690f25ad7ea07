#pragma once

#include <memory>
#include <random>

#include "core/virtual_scheduler.hpp"
#include "testing/sim_host.hpp"
#include "testing/sim_network.hpp"
#include "testing/sim_world.hpp"
#include "zkrecipes/runtime.hpp"
#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing {

/// Creates the runtime of a simulated process. Its clock follows the simulation's, at the host's own rate. No work runs
/// once the process is dead. Work that becomes due during a pause runs when the process resumes.
[[nodiscard]] std::shared_ptr<runtime> make_sim_runtime(sim_world& world, const std::shared_ptr<sim_host>& host,
                                                        int late_cancels);
/// Lets the handlers of a process run again, starting with those that have waited.
void unblock_handlers(detail::virtual_scheduler& world, const std::shared_ptr<sim_host>& host);

/// Runs the work that was held back while the host was paused.
void run_held(detail::virtual_scheduler& world, const std::shared_ptr<sim_host>& host);

class sim_process final : public simulation::process {
 public:
  sim_process(sim_world& world, sim_network& network, std::size_t servers, int late_cancels);

  [[nodiscard]] result<client> connect(client_options options) override;
  void use_servers(std::vector<std::size_t> servers) override { host_->servers = std::move(servers); }
  void crash() override;
  void restart() override;
  void pause() override { host_->paused = !host_->dead; }
  void resume() override;
  void cut() override { host_->cut = true; }
  void cut(std::size_t server, cut_way lost) override;
  void refuse(std::size_t server, bool on) override { host_->cuts.at(server).refused = on; }
  void heal() override;
  void set_clock_rate(double rate) override;
  [[nodiscard]] std::optional<std::size_t> server() const override { return network_.server_of(*host_); }

  [[nodiscard]] sim_host& host() noexcept { return *host_; }
  [[nodiscard]] sim_network& network() noexcept { return network_; }
  void block_handlers(bool on);

 private:
  [[nodiscard]] std::vector<std::size_t> shuffled_servers();
  void start_companion(const detail::client_core& of);

  sim_world& world_;
  sim_network& network_;
  const int late_cancels_;
  double clock_rate_ = 1;
  std::shared_ptr<sim_host> host_;
  std::shared_ptr<runtime> runtime_;                         ///< Created with the first client.
  std::vector<std::weak_ptr<detail::client_core>> guarded_;  ///< The clients that have `close_on_crash`.
  std::vector<std::unique_ptr<sim_process>> companions_;
};

}  // namespace zkr::testing

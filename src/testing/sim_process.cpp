#include "testing/sim_process.hpp"

#include <numeric>
#include <utility>

#include "client/core/access.hpp"
#include "testing/sim_transport.hpp"

namespace zkr::testing {

sim_process::sim_process(sim_world& world, sim_network& network, std::size_t servers, int late_cancels)
    : world_(world), network_(network), late_cancels_(late_cancels), host_(std::make_shared<sim_host>()) {
  host_->servers.resize(servers);
  std::iota(host_->servers.begin(), host_->servers.end(), std::size_t{0});
  host_->cuts.resize(servers);
  host_->bytes_per_second = world.rules.bytes_per_second;
}

// A Fisher-Yates shuffle, because the result of std::shuffle for a seed depends on the standard library.
std::vector<std::size_t> sim_process::shuffled_servers() {
  auto servers = host_->servers;
  for (auto left = servers.size(); left > 1; --left) std::swap(servers[left - 1], servers[world_.random() % left]);
  return servers;
}

result<client> sim_process::connect(client_options options) {
  if (runtime_ == nullptr) {
    host_->clock_rate = clock_rate_;
    runtime_ = make_sim_runtime(world_, host_, late_cancels_);
  }
  options.hosts = "simulated:2181";
  options.start = start_mode::background;
  options.runtime = runtime_;
  const bool is_guarded = options.close_on_crash;
  auto made = client_access::connect(std::move(options), [this, host = host_](const transport::transport_options& how,
                                                                              transport::sink& sink, scheduler& clock) {
    return make_sim_transport(how, sink, clock, network_, host, shuffled_servers(), world_.random,
                              world_.rules.load_balancer);
  });
  if (!made) return made;
  world_.clients.add(recipe_access::core(*made));
  if (!world_.rules.min_session_timeout) recipe_access::core(*made)->trust_servers();
  if (is_guarded) guarded_.emplace_back(recipe_access::core(*made));
  return made;
}

void sim_process::block_handlers(bool on) {
  if (!on) unblock_handlers(world_.clock, host_);
  host_->handlers_blocked = on;
}

/// The companion is a process on the same host, which resumes the session and closes it.
void sim_process::start_companion(const detail::client_core& of) {
  const auto ticket = client_access::ticket(of);
  if (!ticket) return;
  auto& companion = *companions_.emplace_back(std::make_unique<sim_process>(world_, network_, host_->cuts.size(), 0));
  companion.host_->cut = host_->cut;
  companion.host_->cuts = host_->cuts;
  companion.host_->servers = host_->servers;
  client_options options{.session_timeout = of.options().session_timeout};
  options.resume = *ticket;
  options.on_session_loss = session_loss::stay_closed;
  auto close_session = [&clock = world_.clock, &companion, options] {
    const auto resumed = std::make_shared<client>(companion.connect(options).value());
    resumed->async_exists("/", [weak = std::weak_ptr(resumed)](const result<stat_t>&) {
      if (const auto one = weak.lock()) one->close();
    });
    clock.schedule(clock.now() + options.session_timeout, [resumed] {});
  };
  world_.clock.schedule(deadline_after(world_.clock.now(), of.options().close_on_crash_delay),
                        std::move(close_session));
}

void sim_process::crash() {
  for (const auto& weak : std::exchange(guarded_, {})) {
    if (const auto core = weak.lock()) start_companion(*core);
  }
  block_handlers(false);
  host_->dead = true;
  host_->paused = false;
  host_->held.clear();
  network_.drop(*host_);
}

void sim_process::restart() {
  if (!host_->dead) crash();
  auto fresh = std::make_shared<sim_host>();
  fresh->cut = host_->cut;
  fresh->cuts = host_->cuts;
  fresh->bytes_per_second = host_->bytes_per_second;
  fresh->deaf = host_->deaf;
  fresh->logins = host_->logins;
  fresh->wall_offset = host_->wall_offset;
  fresh->servers = host_->servers;
  host_ = std::move(fresh);
  runtime_.reset();
}

void sim_process::resume() {
  if (!std::exchange(host_->paused, false)) return;
  // The timers and the messages that have waited race with each other, as the threads of a real process would.
  const bool timers_first = world_.random() % 2 == 0;
  if (timers_first) run_held(world_.clock, host_);
  world_.clock.post([this, host = host_] { network_.healed(*host); });
  if (!timers_first) run_held(world_.clock, host_);
}

void sim_process::cut(std::size_t server, cut_way lost) {
  auto& link = host_->cuts.at(server);
  if (lost != cut_way::back) link.to_server = true;
  if (lost != cut_way::there) link.to_client = true;
}

void sim_process::heal() {
  host_->cut = false;
  for (auto& link : host_->cuts) link = {.refused = link.refused};
  network_.healed(*host_);
}

void sim_process::set_clock_rate(double rate) { clock_rate_ = rate; }

}  // namespace zkr::testing

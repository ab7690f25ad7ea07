#include "testing/sim_process.hpp"

#include <cmath>
#include <numeric>
#include <utility>

#include "client/core/access.hpp"
#include "testing/sim_transport.hpp"

namespace zkr::testing {
namespace {

class host_scheduler final : public scheduler {
 public:
  host_scheduler(detail::virtual_scheduler& world, std::shared_ptr<sim_host> host, std::mt19937_64& random,
                 int late_cancels)
      : world_(world), host_(std::move(host)), random_(random), late_cancels_(late_cancels), zero_(world.now()) {}

  [[nodiscard]] time_point now() const noexcept override { return local(world_.now()); }
  timer schedule(time_point at, unique_function<void()> work) override {
    return world_.schedule(at_world(at), std::move(work), host_);
  }
  bool cancel(timer which) noexcept override {
    if (late_cancels_ == 0 || random_() % 100 >= static_cast<unsigned>(late_cancels_)) return world_.cancel(which);
    // Simulate a cancellation that comes too late, so that the timer still fires. In a real process, the timer's thread may
    // be waiting for a CPU while the other threads keep running.
    world_.cancel_late(which, std::chrono::microseconds(random_() % 20'000));
    return false;
  }
  void post(unique_function<void()> work) override { world_.post(std::move(work), host_); }

 private:
  // A drifting clock agrees with the true time at the start of the process.
  [[nodiscard]] time_point local(time_point world) const noexcept {
    if (host_->clock_rate == 1) return world;
    return zero_ + duration(std::llround(static_cast<double>((world - zero_).count()) * host_->clock_rate));
  }
  [[nodiscard]] time_point at_world(time_point local_time) const noexcept {
    if (host_->clock_rate == 1 || local_time == no_deadline) return local_time;
    const auto span = static_cast<double>((local_time - zero_).count()) / host_->clock_rate;
    auto found = zero_ + duration(std::llround(span));
    while (local(found) < local_time) found += duration(1);  // a timer must never fire early
    return found;
  }

  detail::virtual_scheduler& world_;
  const std::shared_ptr<sim_host> host_;
  std::mt19937_64& random_;
  const int late_cancels_;
  const time_point zero_;
};

class posting_executor final : public executor {
 public:
  explicit posting_executor(scheduler& to) : to_(to) {}
  void execute(unique_function<void()> work) override { to_.post(std::move(work)); }

 private:
  scheduler& to_;
};

/// Runs the application's handlers, or queues them while the simulation blocks the host's handlers.
class handler_executor final : public executor {
 public:
  handler_executor(scheduler& to, sim_host& host) : to_(to), host_(host) {}
  void execute(unique_function<void()> work) override {
    host_.handlers_blocked ? host_.blocked_handlers.push_back(std::move(work)) : to_.post(std::move(work));
  }

 private:
  scheduler& to_;
  sim_host& host_;
};

class sim_runtime final : public runtime {
 public:
  sim_runtime(sim_world& world, const std::shared_ptr<sim_host>& host, int late_cancels)
      : world_(world),
        host_(*host),
        clock_(world.clock, host, world.random, late_cancels),
        executor_(clock_),
        handlers_(clock_, *host) {}

  [[nodiscard]] scheduler& clock() noexcept override { return clock_; }
  [[nodiscard]] scheduler& loss_clock() noexcept override { return clock_; }
  [[nodiscard]] executor& dispatch() noexcept override { return handlers_; }
  [[nodiscard]] executor& reaper() noexcept override { return executor_; }
  [[nodiscard]] std::uint64_t random() noexcept override { return world_.random(); }
  [[nodiscard]] bool may_block() const noexcept override { return false; }
  [[nodiscard]] std::chrono::system_clock::time_point wall_time() const noexcept override {
    const std::chrono::milliseconds shown(world_.instant_now(host_.wall_offset).wall_ms);
    return std::chrono::system_clock::time_point(shown);
  }

 private:
  sim_world& world_;
  const sim_host& host_;  // `clock_` keeps it alive
  host_scheduler clock_;
  posting_executor executor_;
  handler_executor handlers_;
};

}  // namespace

std::shared_ptr<runtime> make_sim_runtime(sim_world& world, const std::shared_ptr<sim_host>& host, int late_cancels) {
  return std::make_shared<sim_runtime>(world, host, late_cancels);
}

void unblock_handlers(detail::virtual_scheduler& world, const std::shared_ptr<sim_host>& host) {
  host->handlers_blocked = false;
  for (auto& work : std::exchange(host->blocked_handlers, {})) world.post(std::move(work), host);
}

void run_held(detail::virtual_scheduler& world, const std::shared_ptr<sim_host>& host) {
  for (auto& work : std::exchange(host->held, {})) {
    world.post(std::move(work), host);
  }
}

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

/// Models `close_on_crash` with a companion process on the same host, which resumes the session and closes it.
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

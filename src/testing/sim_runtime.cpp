#include "testing/sim_runtime.hpp"

#include <cmath>
#include <utility>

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
    // The timer's thread may be waiting for a CPU while other threads, including the reaper, keep running.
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

/// Runs the application's handlers, unless an earlier one is stuck.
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

}  // namespace zkr::testing

#include <utility>

#include "client/core/core_section.hpp"
#include "client/dispatch/gate.hpp"

// Delays the end of the session until recipes have stored what they have accepted.
namespace zkr::detail {

/// Closes the core once: when it is told to, or when a simulation drops the timer that owns it.
class client_core::delayed_close {
 public:
  delayed_close(std::shared_ptr<client_core> core, std::shared_ptr<gate> ended, unique_function<void()> then)
      : core_(std::move(core)), ended_(std::move(ended)), then_(std::move(then)) {}
  delayed_close(const delayed_close&) = delete;
  delayed_close& operator=(const delayed_close&) = delete;
  ~delayed_close() {
    if (has_run_) return;
    core_->options_.observer = std::make_shared<no_observer>();  // What the application's observer uses may be gone.
    then_ = [] {};
    run();
  }

  void run() noexcept {
    if (has_run_.exchange(true)) return;
    const auto finish = [ended = ended_, then = std::make_shared<unique_function<void()>>(std::move(then_))] {
      ended->open();
      (*then)();
    };
    if (!core_->begin_close(finish)) finish();
  }

 private:
  struct no_observer final : zkr::observer {};

  const std::shared_ptr<client_core> core_;
  const std::shared_ptr<gate> ended_;
  unique_function<void()> then_;
  std::atomic<bool> has_run_ = false;
};

std::shared_ptr<void> client_core::keep_open(unique_function<void()> hurry) {
  return {nullptr, [weak = weak_from_this(), ticket = accepted_.add(std::move(hurry))](std::nullptr_t) {
            if (const auto self = weak.lock(); self && !self->forked()) self->accepted_.remove(ticket);
          }};
}

// All callers share one request, and so one deadline. A barrier also shows whether the servers still commit writes.
bool client_core::has_fallen_silent() {
  const auto now = runtime().clock().now();
  auto due = no_deadline;
  if (!silent_at_.compare_exchange_strong(due, deadline_after(now, shutdown_wait()))) return now >= due;
  probe_for_shutdown();
  return false;
}

void client_core::probe_for_shutdown() {
  transaction barrier;
  barrier.check("/");
  auto answered = [weak = weak_from_this()](const result<std::vector<transaction_result>>& how) {
    const auto self = weak.lock();
    if (!self) return;
    if (!how && how.error().code() == errc::connection_loss) return self->probe_for_shutdown();
    self->silent_at_ = no_deadline;
  };
  operations(shared_from_this(), inner_executor(), 0).async_commit(std::move(barrier), std::move(answered));
}

std::shared_ptr<gate> client_core::begin_orderly_close(unique_function<void()> then) noexcept {
  const bool has_work = !accepted_.empty() && runtime().clock().now() < silent_at_.load();
  std::shared_ptr<gate> ended;
  {
    const std::scoped_lock lock(mutex_);
    if (closing_) return nullptr;
    const auto state = machine_.info().state;
    if (has_work && (state == session_state::connected || state == session_state::suspended)) {
      ended = closing_ = std::make_shared<gate>();
    }
  }
  if (!ended) return begin_close(std::move(then));

  const auto delayed = std::make_shared<delayed_close>(shared_from_this(), ended, std::move(then));
  auto& clock = runtime().clock();
  // The other half of the time is for the request that closes the session.
  const auto timer =
      clock.schedule(deadline_after(clock.now(), options_.close_timeout / 2), [delayed] { delayed->run(); });
  accepted_.await([&clock, timer, weak = std::weak_ptr(delayed)] {
    clock.post([&clock, timer, one = weak.lock()] {
      if (!one) return;
      one->run();
      clock.cancel(timer);
    });
  });
  return ended;
}

void client_core::close() noexcept {
  auto ended = begin_orderly_close();
  watched_.close();
  if (!runtime().may_block()) return;
  if (!ended) {
    const std::scoped_lock lock(mutex_);
    ended = closing_;  // of an earlier async_close()
  }
  if (ended && !ended->wait_for(options_.close_timeout)) (void)begin_close();
}

}  // namespace zkr::detail

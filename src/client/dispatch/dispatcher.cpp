#include "client/dispatch/dispatcher.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "client/dispatch/call_context.hpp"
#include "client/dispatch/deferred_work.hpp"
#include "client/dispatch/gate.hpp"
#include "client/dispatch/relay.hpp"
#include "client/dispatch/runtime_here.hpp"
#include "zkrecipes/stderr_observer.hpp"

namespace zkr::detail {
namespace {

/// Prints only the exceptions of handlers, which the application could not learn of in any other way.
struct silent_observer final : zkr::observer {
  void on_callback_exception(std::string_view what) override { stderr_observer().on_callback_exception(what); }
};

}  // namespace

dispatcher::dispatcher(client_options& options)
    : options_(options), is_observed_(options.observer != nullptr), threads_(options.runtime) {
  options.runtime = without_threads(threads_);
  if (!is_observed_) options.observer = std::make_shared<silent_observer>();
  inner_executor_ = std::make_shared<detail::inner_executor>(options.runtime);
  inner_strand_ = strand_of(inner_executor_.get());
  step_executor_ = std::make_shared<detail::inner_executor>(options.runtime);
  step_strand_ = strand_of(step_executor_.get());
  own_strand_ = strand_of(nullptr);
}

void dispatcher::report_loudly(const error& problem) const {
  is_observed_ ? options_.observer->on_background_error(problem) : stderr_observer().on_background_error(problem);
}

bool dispatcher::is_own(const executor* where) const noexcept {
  return where == inner_executor_.get() || where == step_executor_.get() || where == &runtime().dispatch();
}

std::shared_ptr<strand> dispatcher::make_strand(std::shared_ptr<executor> where, bool needs_threads) const {
  auto report = [weak = std::weak_ptr(options_.observer)](std::string_view what) {
    const auto to = weak.lock();
    to ? to->on_callback_exception(what) : stderr_observer().on_callback_exception(what);
  };
  using needs = std::pair<std::shared_ptr<void>, std::shared_ptr<void>>;
  auto made = std::make_shared<strand>(std::move(where), std::move(report),
                                       std::make_shared<needs>(needs_threads ? threads_ : nullptr, options_.observer));
  if (retired_) (void)made->detach(no_deadline);
  return made;
}

std::shared_ptr<strand> dispatcher::strand_of(executor* where) {
  if (where == nullptr && own_strand_) return own_strand_;  // Most calls need no lock.
  const std::scoped_lock lock(mutex_);
  if (where == nullptr) where = options_.callback_executor;
  if (where == nullptr) where = &runtime().dispatch();
  auto& found = strands_[where];
  if (!found) {
    auto owner = where == inner_executor_.get()  ? inner_executor_
                 : where == step_executor_.get() ? step_executor_
                                                 : std::shared_ptr<executor>(std::shared_ptr<void>(), where);
    found = make_strand(std::move(owner), is_own(where));
  }
  return found;
}

executor& dispatcher::relay_to(executor* where) {
  const auto target = strand_of(where);
  const std::scoped_lock lock(mutex_);
  auto& found = relays_[target.get()];
  if (!found) {
    found = std::make_shared<relay>(target);
    strands_[found.get()] = make_strand(found, false);
  }
  return *found;
}

std::shared_ptr<relay> dispatcher::as_relay(const executor* where) const {
  if (where == nullptr) return nullptr;
  const std::scoped_lock lock(mutex_);
  for (const auto& entry : relays_) {
    if (entry.second.get() == where) return entry.second;
  }
  return nullptr;
}

duration dispatcher::shutdown_wait() const noexcept {
  return std::max<duration>(options_.close_timeout, std::chrono::seconds(2));
}

// The strands and the threads hand work to each other, so they are quiet only after a whole round without new work.
bool dispatcher::await_quiet(time_point deadline, bool on_loss_thread) {
  const std::array own{inner_strand_, step_strand_, strand_of(&runtime().dispatch())};
  const auto pushed = [&own] { return own[0]->pushed() + own[1]->pushed() + own[2]->pushed(); };
  const auto is_idle = [deadline](const auto& one) { return one->runs_here() || one->await_idle(deadline); };
  const auto passes = [deadline](auto& thread, auto post) {
    const auto reached = std::make_shared<gate>();
    (thread.*post)([reached] { reached->open(); });
    return reached->wait_for(deadline - boot_clock::now());
  };
  while (boot_clock::now() < deadline) {
    const auto before = pushed();
    if (!std::all_of(own.begin(), own.end(), is_idle)) break;
    if (!on_loss_thread && !passes(runtime().loss_clock(), &scheduler::post)) break;
    if (!passes(runtime().reaper(), &executor::execute)) {
      options_.observer->on_log(log_level::warning,
                                "the client is destroyed, but a thread is still closing a connection");
      return false;
    }
    if (!passes(runtime().clock(), &scheduler::post)) break;
    if (pushed() == before) return true;
  }
  report_loudly(error(errc::timed_out, "close", {},
                      "the client is destroyed, but its callbacks are still running after close_timeout; they may be "
                      "slow, wait for a mutex that the caller holds, or retry after the error closed"));
  return false;
}

void dispatcher::retire() noexcept {
  if (!runtime().may_block()) return;
  // Internal work cannot wait for itself. It destroys only clients that the application no longer owns.
  const bool in_loss_callback = on_loss_thread(runtime());
  const auto* const here = strand::executor_here();
  const bool in_handler = here != nullptr && here != inner_executor_.get() && here != step_executor_.get();
  if (deferred_work::is_here() || (no_blocking::here() && !in_handler && !in_loss_callback)) return;

  const auto deadline = deadline_after(boot_clock::now(), shutdown_wait());
  const bool is_quiet = await_quiet(deadline, in_loss_callback);
  std::shared_ptr<zkr::runtime> threads;  // If no other client uses them, they are joined at the end of this function.
  std::unique_lock lock(mutex_);
  retired_ = true;
  if (is_quiet && !in_loss_callback) threads.swap(threads_);
  auto all = strands_;
  for (const auto& entry : relays_) all.erase(entry.second.get());  // Their work runs inside other strands.
  lock.unlock();
  for (const auto& [where, one] : all) {
    if ((is_own(where) && !is_quiet) || one->detach(deadline)) continue;
    report_loudly(
        error(errc::timed_out, "close", {},
              "the client is destroyed, but a call of executor::execute has not returned; it must not block"));
  }
}

}  // namespace zkr::detail

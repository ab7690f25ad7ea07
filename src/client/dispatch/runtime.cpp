#include "zkrecipes/runtime.hpp"

#include <mutex>
#include <random>
#include <thread>

#include "client/dispatch/call_context.hpp"
#include "client/dispatch/runtime_here.hpp"
#include "core/dispatch_threads.hpp"
#include "core/event_loop.hpp"
#include "core/per_process.hpp"
#include "core/thread.hpp"

namespace zkr {
namespace {

using detail::thread_role;

thread_role& role_of_this_thread() noexcept {
  thread_local detail::per_thread<thread_role> role;
  return role.get();
}

class threaded_runtime final : public runtime, public std::enable_shared_from_this<threaded_runtime> {
 public:
  threaded_runtime() {
    clock_.post(mark<thread_role::internal>);
    loss_clock_.post(mark<thread_role::loss>);
  }

  scheduler& clock() noexcept override { return clock_; }
  scheduler& loss_clock() noexcept override { return loss_clock_; }
  executor& dispatch() noexcept override { return dispatch_; }
  executor& reaper() noexcept override { return reaper_; }
  std::uint64_t random() noexcept override {
    const std::scoped_lock lock(random_mutex_);
    return random_();
  }
  bool may_block() const noexcept override { return true; }

  /// False in a forked child, which has none of the threads.
  [[nodiscard]] bool is_ours() const noexcept { return detail::process_number() == process_; }
  [[nodiscard]] bool on_own_thread() const noexcept {
    return clock_.on_thread() || loss_clock_.on_thread() || dispatch_.on_thread() || reaper_.on_thread();
  }

  void end_threads() {
    reaper_.end();
    dispatch_.end();
    loss_clock_.end();
    clock_.end();
  }

 private:
  /// Records the role of the calling thread, and makes blocking calls fail on it. Such a call could wait for this very
  /// thread.
  template <thread_role Role>
  static void mark() {
    thread_local const detail::no_blocking while_it_lives;
    role_of_this_thread() = Role;
  }

  const unsigned process_ = detail::process_number();
  std::mutex random_mutex_;
  std::mt19937_64 random_{(std::uint64_t{std::random_device{}()} << 32U) ^ std::random_device{}()};
  detail::boot_scheduler clock_{"zkr-clock"};
  detail::boot_scheduler loss_clock_{"zkr-loss"};
  detail::dispatch_threads dispatch_{clock_, "zkr-dispatch", mark<thread_role::application>};
  detail::dispatch_threads reaper_{clock_, "zkr-reaper",
                                   mark<thread_role::internal>};  // libzookeeper blocks one thread for each close.
};

/// Stops a runtime's threads when it is destroyed. The runtime object may live longer, because handles of a destroyed client
/// can still refer to it.
class thread_owner {
 public:
  thread_owner() = default;
  thread_owner(const thread_owner&) = delete;
  thread_owner& operator=(const thread_owner&) = delete;
  ~thread_owner() {
    if (!of_->is_ours()) return;
    if (of_->on_own_thread()) {  // A thread cannot wait for its own end.
      detail::start_thread("zkr-end", [of = std::move(of_)] { of->end_threads(); }).detach();
    } else {
      of_->end_threads();
    }
  }
  [[nodiscard]] runtime* get() const noexcept { return of_.get(); }

 private:
  /// Deletes the runtime, except in a forked child. A child has none of the threads, and shares the descriptors with its parent.
  static void destroy(const threaded_runtime* which) {
    if (which->is_ours()) delete which;
  }

  std::shared_ptr<threaded_runtime> of_{new threaded_runtime, destroy};
};

}  // namespace

std::shared_ptr<runtime> runtime::create() {
  const auto owner = std::make_shared<thread_owner>();
  return {owner, owner->get()};
}

std::shared_ptr<runtime> detail::without_threads(const std::shared_ptr<runtime>& given) {
  auto* const threads = dynamic_cast<threaded_runtime*>(given.get());
  return threads != nullptr ? threads->shared_from_this() : given;
}

thread_role detail::thread_role_here() noexcept { return role_of_this_thread(); }

std::shared_ptr<runtime> runtime::shared_default() {
  struct shared_runtime {
    std::mutex mutex;
    std::weak_ptr<runtime> current;  // guarded by mutex
  };
  static detail::per_process<shared_runtime> here;
  auto& ours = here.get();
  const std::scoped_lock lock(ours.mutex);
  auto shared = ours.current.lock();
  if (!shared) ours.current = shared = create();
  return shared;
}

std::shared_ptr<runtime> detail::runtime_here(std::shared_ptr<runtime> given) {
  const auto* const threads = dynamic_cast<const threaded_runtime*>(given.get());
  const bool works = given && (threads == nullptr || threads->is_ours());
  return works ? std::move(given) : runtime::shared_default();
}

}  // namespace zkr

#include "core/thread.hpp"

#include <pthread.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <vector>

#include "core/spinning_mutex.hpp"

namespace zkr::detail {

static_assert(sizeof(sigset_t) <= 128);

signals_blocked::signals_blocked() noexcept {
  sigset_t all;
  sigfillset(&all);
  // If a fault raises one of these while it is blocked, the kernel kills the process without calling the handler.
  for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) sigdelset(&all, number);
  pthread_sigmask(SIG_SETMASK, &all, reinterpret_cast<sigset_t*>(saved_));
}

signals_blocked::~signals_blocked() { pthread_sigmask(SIG_SETMASK, reinterpret_cast<sigset_t*>(saved_), nullptr); }

std::thread start_thread(std::string_view name, unique_function<void()> body) {
  const signals_blocked during_creation;
  return std::thread([name = std::string(name.substr(0, 15)), body = std::move(body)]() mutable {
    pthread_setname_np(pthread_self(), name.c_str());
    body();
  });
}

struct thread_executor::impl {
  static constexpr int least_looks = 4;
  static constexpr int most_looks = 50;  // about what going to sleep and being woken would cost

  const unsigned process = process_number();
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<unique_function<void()>> waiting;  // guarded by mutex
  bool ending = false;                           // guarded by mutex
  std::atomic<bool> any = false;                 // a hint: something waits
  std::thread thread;

  /// Looks for more work a little before it sleeps: as long as that was worth it the last times.
  void look(int& looks) const {
    for (int i = 0; i < looks; ++i) {
      if (any.load(std::memory_order_relaxed)) {
        looks = std::min(2 * looks, most_looks);
        return;
      }
      relax();
    }
    looks = std::max(looks / 2, least_looks);
  }

  void run() {
    std::vector<unique_function<void()>> batch;
    int looks = least_looks;
    for (;;) {
      look(looks);
      {
        std::unique_lock lock(mutex);
        changed.wait(lock, [this] { return ending || !waiting.empty(); });
        if (waiting.empty()) return;
        batch.swap(waiting);
        any.store(false, std::memory_order_relaxed);
      }
      for (auto& work : batch) {
        work();
        work = nullptr;
      }
      batch.clear();
    }
  }
};

thread_executor::thread_executor(std::string_view thread_name) : impl_(std::make_unique<impl>()) {
  impl_->thread = start_thread(thread_name, [state = impl_.get()] { state->run(); });
}

thread_executor::~thread_executor() { end(); }

void thread_executor::end() {
  {
    const std::scoped_lock lock(impl_->mutex);
    impl_->ending = true;
  }
  impl_->changed.notify_one();
  if (impl_->thread.joinable()) impl_->thread.join();
}

void thread_executor::execute(unique_function<void()> work) {
  if (process_number() != impl_->process) return;  // nobody is there to run it
  bool idle = false;
  {
    const std::scoped_lock lock(impl_->mutex);
    idle = impl_->waiting.empty();
    impl_->waiting.push_back(std::move(work));
    impl_->any.store(true, std::memory_order_relaxed);
  }
  if (idle) impl_->changed.notify_one();
}

bool thread_executor::on_thread() const noexcept { return impl_->thread.get_id() == std::this_thread::get_id(); }

}  // namespace zkr::detail

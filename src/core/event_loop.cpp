#include "core/event_loop.hpp"

#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/post.hpp>
#include <atomic>
#include <cerrno>
#include <exception>
#include <mutex>
#include <system_error>

#include "core/thread.hpp"
#include "core/timer_queue.hpp"

namespace zkr {

boot_clock::time_point boot_clock::now() noexcept {
  timespec at{};
  clock_gettime(CLOCK_BOOTTIME, &at);
  return time_point(std::chrono::seconds(at.tv_sec) + std::chrono::nanoseconds(at.tv_nsec));
}

namespace detail {

struct event_loop::impl {
  const unsigned process = process_number();
  std::atomic<bool> finished = false;
  asio::io_context loop{1};
  asio::posix::stream_descriptor alarm{loop};
  std::mutex mutex;
  timer_queue<> queue;             // guarded by mutex
  time_point armed = no_deadline;  // guarded by mutex; when the timerfd fires

  impl() {
    const int fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    // Throws std::system_error, as Asio does when it cannot create its own descriptors.
    if (fd < 0)
      std::rethrow_exception(std::make_exception_ptr(std::system_error(errno, std::system_category(), "timerfd")));
    alarm.assign(fd);
  }

  /// False after finish(), and in a forked child. A child shares the descriptors but has no loop thread, so it would set its
  /// parent's timer or wake its parent.
  [[nodiscard]] bool takes_work() const noexcept { return process_number() == process && !finished; }

  // Sets the timerfd for the next timer. The caller holds the mutex. A timerfd that is set for an earlier time is left alone, and
  // run_due() sets it again when it fires. That saves a system call for each timer that is cancelled, as most are.
  void arm() noexcept {
    const auto next = queue.next().value_or(no_deadline);
    if (next >= armed) return;
    armed = next;
    // A time of zero would disarm the timerfd. A time in the past fires immediately.
    const auto since_boot = std::max(next.time_since_epoch(), duration(1));
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(since_boot);
    itimerspec spec{};
    spec.it_value.tv_sec = seconds.count();
    spec.it_value.tv_nsec = (since_boot - seconds).count();
    timerfd_settime(alarm.native_handle(), TFD_TIMER_ABSTIME, &spec, nullptr);
  }

  void wait() {
    alarm.async_wait(asio::posix::stream_descriptor::wait_read, [this](const asio::error_code& failed) {
      if (failed) return;
      std::uint64_t expirations = 0;
      (void)::read(alarm.native_handle(), &expirations, sizeof expirations);
      wait();
      run_due();
    });
  }

  // Runs one timer at a time, so that socket handlers can run in between.
  void run_due() {
    unique_function<void()> work;
    {
      const std::scoped_lock lock(mutex);
      work = queue.pop_due(boot_clock::now());
      if (!work) {
        armed = no_deadline;  // the timerfd has fired
        arm();
        return;
      }
    }
    work();
    asio::post(loop, [this] { run_due(); });
  }
};

event_loop::event_loop() : impl_(std::make_unique<impl>()) { impl_->wait(); }

event_loop::~event_loop() = default;

void event_loop::run() {
  const auto keep = asio::make_work_guard(impl_->loop);
  impl_->loop.run();
}

void event_loop::stop() noexcept { impl_->loop.stop(); }

void event_loop::finish() {
  impl_->finished = true;
  timer_queue<> dropped;
  {
    const std::scoped_lock lock(impl_->mutex);
    std::swap(dropped, impl_->queue);
  }
  impl_->loop.restart();
  impl_->loop.poll();
}

scheduler::timer event_loop::schedule(time_point at, unique_function<void()> work) {
  if (!impl_->takes_work()) return 0;
  const std::scoped_lock lock(impl_->mutex);
  const auto id = impl_->queue.add(at, std::move(work));
  impl_->arm();
  return id;
}

bool event_loop::cancel(timer which) noexcept {
  if (!impl_->takes_work()) return false;
  unique_function<void()> work;  // destroyed after the lock is released
  const std::scoped_lock lock(impl_->mutex);
  work = impl_->queue.take(which);
  return static_cast<bool>(work);
}

void event_loop::post(unique_function<void()> work) {
  if (impl_->takes_work()) asio::post(impl_->loop, std::move(work));
}

asio::io_context& event_loop::context() noexcept { return impl_->loop; }

boot_scheduler::boot_scheduler(std::string_view thread_name) : thread_(start_thread(thread_name, [this] { run(); })) {}

boot_scheduler::~boot_scheduler() {
  stop();
  if (thread_.joinable()) thread_.join();
}

void boot_scheduler::end() {
  stop();
  thread_.join();
  finish();
}

}  // namespace detail
}  // namespace zkr

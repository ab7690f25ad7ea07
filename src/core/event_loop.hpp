#pragma once

#include <memory>
#include <string_view>
#include <thread>

#include "zkrecipes/scheduler.hpp"

// The build renames the namespace of the library's Asio, so that a program can link another version of Asio.
namespace zkr_asio {
class io_context;
}

namespace zkr::detail {

/// Timers, posted work and sockets of one thread: the one that calls `run`. Its time is CLOCK_BOOTTIME.
///
/// In a forked child it does nothing; there it must not be destroyed.
class event_loop : public scheduler {
 public:
  /// Throws `std::system_error` if the process has no file descriptors left.
  event_loop();
  ~event_loop() override;
  event_loop(const event_loop&) = delete;
  event_loop& operator=(const event_loop&) = delete;

  /// Runs until `stop`. What was posted before is run first.
  void run();
  /// Ends `run` after the piece of work that runs at that moment; what waits is dropped. @par Threads  any.
  void stop() noexcept;

  [[nodiscard]] time_point now() const noexcept override { return boot_clock::now(); }
  timer schedule(time_point at, unique_function<void()> work) override;
  bool cancel(timer which) noexcept override;
  void post(unique_function<void()> work) override;
  /// For sockets whose work runs on this thread.
  [[nodiscard]] zkr_asio::io_context& context() noexcept;

 protected:
  /// Runs the posted work on this thread, and drops the timers and all later work. Call it after `run` has returned.
  void finish();

 private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

/// The production scheduler: a loop with a named thread of its own, which has all asynchronous signals blocked.
///
/// Destroying it ends the thread. Never destroy it from there.
class boot_scheduler final : public event_loop {
 public:
  /// @param thread_name  at most 15 characters.
  explicit boot_scheduler(std::string_view thread_name);
  ~boot_scheduler() override;
  boot_scheduler(const boot_scheduler&) = delete;
  boot_scheduler& operator=(const boot_scheduler&) = delete;

  [[nodiscard]] bool on_thread() const noexcept { return thread_.get_id() == std::this_thread::get_id(); }
  /// Ends the thread ahead of the destructor. The scheduler then drops all work.
  void end();

 private:
  std::thread thread_;
};

}  // namespace zkr::detail

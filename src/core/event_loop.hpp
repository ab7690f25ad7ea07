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

/// Runs timers, posted work and socket handlers on the thread that calls `run`. Its clock is CLOCK_BOOTTIME.
///
/// In a forked child it does nothing, and must not be destroyed.
class event_loop : public scheduler {
 public:
  /// Throws `std::system_error` if the process has no file descriptors left.
  event_loop();
  ~event_loop() override;
  event_loop(const event_loop&) = delete;
  event_loop& operator=(const event_loop&) = delete;

  /// Runs until `stop`. Work that was posted earlier runs first.
  void run();
  /// Makes `run` return after the current task, without running the queued work. It is thread-safe.
  void stop() noexcept;

  [[nodiscard]] time_point now() const noexcept override { return boot_clock::now(); }
  timer schedule(time_point at, unique_function<void()> work) override;
  bool cancel(timer which) noexcept override;
  void post(unique_function<void()> work) override;
  /// The context for sockets whose handlers run on this thread.
  [[nodiscard]] zkr_asio::io_context& context() noexcept;

 protected:
  /// Runs the posted work on this thread, and drops the timers and all later work. Call it after `run` has returned.
  void finish();

 private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

/// The production scheduler: an event loop on its own named thread, which blocks all asynchronous signals.
///
/// The destructor joins the thread, so never destroy the scheduler on that thread.
class boot_scheduler final : public event_loop {
 public:
  /// @param thread_name  at most 15 characters.
  explicit boot_scheduler(std::string_view thread_name);
  ~boot_scheduler() override;
  boot_scheduler(const boot_scheduler&) = delete;
  boot_scheduler& operator=(const boot_scheduler&) = delete;

  [[nodiscard]] bool on_thread() const noexcept { return thread_.get_id() == std::this_thread::get_id(); }
  /// Joins the thread before the destructor would. The scheduler then drops all work.
  void end();

 private:
  std::thread thread_;
};

}  // namespace zkr::detail

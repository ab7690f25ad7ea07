#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "transport/multi_gate.hpp"
#include "transport/notice.hpp"
#include "zkrecipes/scheduler.hpp"

// Captures libzookeeper's log. The library logs on any thread, including the application's, usually with its locks
// held, and does not say which handle a line is about. So each handle gets its own callback function, which puts
// warnings and errors into a bounded queue and posts their delivery. It also notifies the handle's multi_gate of each
// error.
namespace zkr::transport {

struct log_line {
  int level = severity::info;
  std::string text;
  std::optional<notice> event = {};  ///< Set if the line describes such an event.
};

/// Parses "2026-01-02 03:04:05,678:99(0x7f01):ZOO_WARN@do_io@380: text". Any other line gets the level `info`.
[[nodiscard]] log_line parse_log_line(std::string_view line);

/// Switches the library's log on, for errors only, if the program has switched it off. The multi_gate relies on logged
/// errors to notice a failed connection. The caller must not hold a multi_gate's lock.
void keep_errors_logged();

/// Queues log lines for a sink, with a rate limit, because a disconnected handle can log 15,000 lines per second. After
/// a burst, only a few lines per minute pass, and the number of dropped lines is reported.
class log_queue {
 public:
  static constexpr std::size_t burst = 10;
  static constexpr duration refill = std::chrono::seconds(15);

  explicit log_queue(scheduler& clock) : clock_(clock) {}

  /// Sets a callback that runs when the first line arrives after each take(). The callback must only post work, because the
  /// library's locks may be held.
  void on_first(unique_function<void()> notify);
  /// Any thread may call these, whatever locks it holds.
  void push(std::string_view line);
  void push(log_line line);
  /// Returns the lines since the last call, and a line with the number of dropped ones, if any.
  [[nodiscard]] std::vector<log_line> take();

 private:
  scheduler& clock_;
  std::mutex mutex_;
  unique_function<void()> notify_;  // guarded by mutex_, as are the members below
  std::vector<log_line> waiting_;
  std::size_t tokens_ = burst;
  time_point refilled_{};
  std::uint64_t dropped_ = 0;
};

/// The log callback of one handle. A process has 128 such callbacks. All further handles share one extra callback, which
/// drops their log lines. An error on any of those further handles closes the multi_gates of all of them.
class log_channel {
 public:
  using function = void (*)(const char* line);

  log_channel() = default;
  explicit log_channel(std::shared_ptr<log_queue> to);
  ~log_channel();
  log_channel(log_channel&& other) noexcept;
  log_channel& operator=(log_channel&& other) noexcept;

  [[nodiscard]] function callback() const noexcept { return callback_; }
  [[nodiscard]] multi_gate& gate() const noexcept { return *gate_; }

 private:
  std::optional<std::size_t> number_;
  function callback_ = [](const char*) {};
  unsigned process_ = 0;
  std::unique_ptr<multi_gate> gate_;
};

}  // namespace zkr::transport

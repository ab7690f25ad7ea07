#include "cli/common/progress.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>

#include "cli/common/connection.hpp"
#include "core/thread.hpp"

namespace zkr::cli {

progress::progress() {
  if (::isatty(STDERR_FILENO) != 0) thread_ = detail::start_thread("zkr-progress", [this] { run(); });
}

void progress::begin(const char* what, std::size_t total) noexcept {
  done_.store(0, std::memory_order_relaxed);
  total_.store(total, std::memory_order_relaxed);
  what_.store(what, std::memory_order_relaxed);
}

void progress::end() {
  if (!thread_.joinable()) return;
  {
    const std::scoped_lock lock(mutex_);
    ending_ = true;
  }
  ended_.notify_one();
  thread_.join();
  if (shown_ > 0) show("");
}

int progress::fail(const error& why) {
  end();
  return print_error(why);
}

void progress::run() {
  auto pause = std::chrono::milliseconds(1000);
  std::unique_lock lock(mutex_);
  while (!ended_.wait_for(lock, pause, [this] { return ending_; })) {
    pause = std::chrono::milliseconds(200);
    const auto total = total_.load(std::memory_order_relaxed);
    const auto done = done_.load(std::memory_order_relaxed);
    const char* const what = what_.load(std::memory_order_relaxed);
    show(total == 0 ? fmt::format("{} ...", what) : fmt::format("{} {} of {} znodes", what, done, total));
  }
}

// Moves the cursor back to the start of the line, so that the next output, perhaps from another thread, overwrites it.
void progress::show(const std::string& text) {
  const auto line = fmt::format("\r{:<{}}\r", text, shown_);
  shown_ = text.size();
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), line.size());
}

}  // namespace zkr::cli

#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string>
#include <thread>

#include "zkrecipes/error.hpp"

namespace zkr::cli {

/// Shows the progress of a job that takes longer than a second, in one line that is erased when the job ends. It does
/// nothing unless standard error is a terminal.
class progress {
 public:
  progress();
  ~progress() { end(); }
  progress(const progress&) = delete;
  progress& operator=(const progress&) = delete;

  /// Starts a phase of the job.
  /// @param what   The verb for the znodes, such as "copied". The string must outlive this object.
  /// @param total  The expected number of znodes, or 0 if it is unknown.
  void begin(const char* what, std::size_t total = 0) noexcept;
  /// Counts more znodes as done.
  void add(std::size_t nodes = 1) noexcept { done_.fetch_add(nodes, std::memory_order_relaxed); }
  /// Erases the line. Call it before printing to standard output.
  void end();
  /// Erases the line, and prints why the job has failed. @return exit_status::failure.
  int fail(const error& why);

 private:
  void run();
  void show(const std::string& text);

  std::atomic<const char*> what_ = "read";
  std::atomic<std::size_t> total_ = 0;
  std::atomic<std::size_t> done_ = 0;
  std::size_t shown_ = 0;  ///< The width of the line on the screen. Only `thread_` uses it while that thread runs.
  std::mutex mutex_;
  std::condition_variable ended_;
  bool ending_ = false;  // guarded by mutex_
  std::thread thread_;
};

}  // namespace zkr::cli

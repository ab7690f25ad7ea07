#pragma once

#include <memory>
#include <mutex>
#include <optional>

#include "client/dispatch/strand.hpp"

namespace zkr::detail {

/// Passes work on to the strand of the application's handlers. If that strand does not get to it, a thread that is blocked
/// until the work is done can run it instead. The relay serves one strand, so it has at most one task.
class relay final : public executor, public std::enable_shared_from_this<relay> {
 public:
  explicit relay(std::shared_ptr<strand> to) : to_(std::move(to)) {}

  void execute(unique_function<void()> work) override;
  void run_if_overdue();

 private:
  class pickup;
  [[nodiscard]] unique_function<void()> pick_up();

  const std::shared_ptr<strand> to_;
  std::mutex mutex_;
  unique_function<void()> work_;         // guarded by mutex_
  std::optional<time_point> posted_at_;  // guarded by mutex_; set while a pickup waits in the strand
};

}  // namespace zkr::detail

#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "cli/common/descriptor.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::cli {

/// The options `--check` and `--check-*` of `zkr elect`.
struct health_check_settings {
  std::string command;  ///< A shell command. If it is empty, there is no check.
  duration interval = std::chrono::seconds(1);
  duration timeout = std::chrono::seconds(5);
  int failures = 3;  ///< This many failures in a row make the candidate unhealthy.
};

/// Runs a shell command again and again on a thread of its own, and keeps the verdict. The candidate is unhealthy until the
/// command has succeeded once.
class health_check {
 public:
  /// `environment` has `NAME=VALUE` entries to add. `changed` is called on the check's thread when healthy() has changed.
  health_check(health_check_settings settings, std::vector<std::string> environment, std::function<void()> changed);
  health_check(const health_check&) = delete;
  health_check& operator=(const health_check&) = delete;
  /// Kills a running command.
  ~health_check();

  [[nodiscard]] bool healthy() const noexcept { return healthy_.load(); }
  /// Sets ZKR_FENCING_TOKEN for later runs, or removes it if `token` is 0.
  void set_fencing_token(std::int64_t token) noexcept { token_.store(token); }

 private:
  void run();
  /// Returns how the command failed, or nothing if it succeeded.
  [[nodiscard]] std::optional<std::string> run_once() const;
  /// Waits until `fd` is readable, `span` has passed, or the check is being destroyed.
  void wait(int fd, duration span) const;

  const health_check_settings settings_;
  const std::vector<std::string> environment_;
  const std::function<void()> changed_;
  const descriptor wake_;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> healthy_ = false;
  std::atomic<std::int64_t> token_ = 0;
  std::thread thread_;
};

}  // namespace zkr::cli

#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "cli/run/supervised_command.hpp"

namespace zkr::cli {

/// The options `--check` and `--check-*` of `zkr elect`.
struct health_check_settings {
  std::string command;  ///< A shell command. If it is empty, there is no check.
  duration interval = std::chrono::seconds(1);
  duration timeout = std::chrono::seconds(5);
  int failures = 3;  ///< This many failures in a row make a leader resign.
};

/// Runs the command of --check again and again, and keeps the verdict.
///
/// A leader stays healthy through a few failures, because a resignation interrupts its work. A waiting candidate is
/// healthy only if its latest check has passed, because a handoff or a failover could otherwise make it the leader.
class health_check {
 public:
  health_check(health_check_settings settings, supervised_command& probe, supervisor::environment environment)
      : settings_(std::move(settings)), probe_(probe), environment_(std::move(environment)) {}

  /// Starts the next run if it is due. `token` is the fencing token while this process leads.
  /// @return when to call it again.
  time_point poll(std::optional<std::int64_t> token);
  /// The verdict as of the last poll().
  [[nodiscard]] bool healthy() const noexcept { return healthy_; }

 private:
  void on_end(const command_end& end);

  const health_check_settings settings_;
  supervised_command& probe_;
  const supervisor::environment environment_;
  time_point next_run_{};
  std::optional<std::string> problem_ = "";  ///< How the latest run has failed. It is empty before the first run.
  int failures_ = 0;
  bool healthy_ = false;
  bool has_complained_ = false;
};

}  // namespace zkr::cli

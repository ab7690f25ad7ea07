#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cli/run/supervised_command.hpp"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's own
class App;
}

namespace zkr::cli {

/// The options `--check` and `--check-*` of `zkr elect` and `zkr register`.
struct health_check_settings {
  std::string command;  ///< A shell command. If it is empty, there is no check.
  duration interval = std::chrono::seconds(1);
  duration timeout = std::chrono::seconds(5);
  int failures = 3;  ///< This many failures in a row end a leadership or a registration.

  /// Returns what the supervisor of the check has to run.
  [[nodiscard]] command_spec probe(const inherited_signals& signals) const {
    return {{"/bin/sh", "-c", command}, signals, command_kind::probe};
  }
};

/// Adds --check and --check-*. `meaning` is the help text of --check, and `giving_up` starts that of --check-failures.
void add_check_options(CLI::App& command, health_check_settings& check, const std::string& meaning,
                       const std::string& giving_up);

/// Runs the command of --check periodically, and tracks whether the process is healthy.
///
/// A process is active while it leads or is registered. An active process stays healthy through a few failed checks, because
/// giving up interrupts its work. An inactive process is healthy only if its latest check has passed, because it could
/// become active at any moment.
class health_check {
 public:
  /// @param consequence  Completes the message "the health check PROBLEM, so ...".
  health_check(health_check_settings settings, supervised_command& probe, std::string consequence)
      : settings_(std::move(settings)), probe_(probe), consequence_(std::move(consequence)) {}

  /// Starts the next run if it is due, with these variables. @return when to call it again.
  time_point poll(bool is_active, supervisor::environment environment);
  /// The verdict as of the last poll().
  [[nodiscard]] bool healthy() const noexcept { return healthy_; }

 private:
  void on_end(const command_end& end);

  const health_check_settings settings_;
  supervised_command& probe_;
  const std::string consequence_;
  time_point next_run_{};
  std::optional<std::string> problem_ = "";  ///< Why the last check failed. Unset if it passed; "" before any check.
  int failures_ = 0;
  bool healthy_ = false;
  bool has_complained_ = false;
};

}  // namespace zkr::cli

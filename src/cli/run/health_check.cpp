#include "cli/run/health_check.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/command_line.hpp"
#include "cli/common/text.hpp"

namespace zkr::cli {

void add_check_options(CLI::App& command, health_check_settings& check, const std::string& meaning,
                       const std::string& giving_up) {
  auto* const main = command.add_option("--check", check.command, meaning)->type_name("LINE");
  add_duration(command, "--check-interval", &check.interval, "Pause between two runs of --check (default: 1s)")
      ->needs(main);
  add_duration(command, "--check-timeout", &check.timeout,
               "Kill a run of --check after this time, and count it as failed (default: 5s)")
      ->needs(main);
  add_integer(command, "--check-failures", check.failures, 1, 1'000'000,
              giving_up + " after N failed checks in a row (default: 3)")
      ->needs(main);
}

time_point health_check::poll(bool is_active, supervisor::environment environment) {
  const auto now = boot_clock::now();
  // No new check can start while an earlier one survives SIGKILL, as on a hung disk. Each skipped check counts as a timeout.
  if (probe_.has_survivors() && now >= next_run_) {
    on_end({.terminated = true});
    next_run_ = deadline_after(next_run_, settings_.timeout);
  }
  healthy_ = !problem_ || (healthy_ && is_active && failures_ < settings_.failures);
  if (problem_ != "" && std::exchange(has_complained_, !healthy_) == healthy_) {
    print_message("the health check {}", problem_ ? *problem_ + ", so " + consequence_ : "passes now");
  }
  if (now < next_run_) return next_run_;
  if (probe_.running()) return no_deadline;
  probe_.start({.environment = std::move(environment),
                .kill_at = deadline_after(now, settings_.timeout),
                .on_end = [this](const command_end& end) { on_end(end); }});
  return no_deadline;
}

void health_check::on_end(const command_end& end) {
  next_run_ = deadline_after(boot_clock::now(), settings_.interval);
  if (end.terminated) {
    problem_ = fmt::format("did not finish within {}", format_duration(settings_.timeout));
  } else if (end.status != 0) {
    problem_ = end.has_run ? fmt::format("exited with status {}", end.status) : "could not be started";
  } else {
    problem_.reset();
  }
  failures_ = problem_ ? std::min(failures_ + 1, settings_.failures) : 0;
}

}  // namespace zkr::cli

#pragma once

#include <functional>
#include <optional>
#include <stop_token>

#include "cli/run/command_loop.hpp"
#include "cli/run/event_printer.hpp"
#include "cli/run/holder.hpp"

namespace zkr::cli {

/// `zkr elect`, `zkr lock` and `zkr cron`: acquires the leadership or lock, and holds it while the command runs.
class holder_loop final : public command_loop {
 public:
  holder_loop(const connection_settings& connection, const holder_settings& settings, supervisor* runner);

 private:
  using wake_callback = std::stop_callback<std::function<void()>>;
  /// A grant that we hold or held.
  struct term {
    term(zkr::grant held, const std::function<void()>& wake)
        : grant(std::move(held)), at_risk(grant.at_risk(), wake), lost(grant.lost(), wake) {}
    zkr::grant grant;
    wake_callback at_risk;
    wake_callback lost;
    time_point announced{};  ///< The end of the lease, as it was last printed.
    bool warned = false;
    bool over = false;
    /// Why the tool ends the term although its lease is in order, as in "... was handed off". Empty if it does not.
    std::string_view ended_early = {};
  };

  int check_access() override;
  void begin() override;
  time_point poll_state() override;
  bool release() override;
  [[nodiscard]] bool still_held() const override { return holding() && term_->grant.held(); }
  [[nodiscard]] std::string resource() const override;
  void on_command_end(const supervisor::report& end) override;
  [[nodiscard]] int report_not_acquired(const error& why) const override;
  [[nodiscard]] bool uses_output() const override { return settings_.command.empty() || settings_.events; }
  [[nodiscard]] bool may_continue() const override { return holding(); }

  void on_acquired(result<grant> end, time_point at);
  void check_term();
  void begin_term(grant granted, time_point at);
  void announce_end();
  void close_term();
  void on_loss();
  void on_handoff();
  /// Passes the verdict of --check to the election, or first to the command if that is running.
  void apply_health();
  void campaign_again_or_exit(std::string_view why);
  void report_not_due();
  /// Records the result of a job's run. @return the outcome, if it was recorded.
  std::optional<job_outcome> record_run(int status, bool cut_off);
  /// The command's exit status. For a job, it is 0 only if the command has done its work.
  [[nodiscard]] int status_of(const supervisor::report& end) const;
  [[nodiscard]] bool holding() const { return term_ && !term_->over; }
  [[nodiscard]] kill_policy::settings kill_settings() const;

  const holder_settings& settings_;
  event_printer printer_;
  std::optional<term> term_;
  watchdog health_;
  std::optional<health_check> check_;
};

}  // namespace zkr::cli

#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/signals.hpp"
#include "cli/run/acquisition.hpp"
#include "cli/run/health_check.hpp"
#include "cli/status/leader_port.hpp"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's own
class App;
}

namespace zkr::cli {

/// What the tool does after it has lost the leadership or the lock.
enum class after_loss_action { campaign_again, exit };

/// The settings of `zkr elect` and `zkr lock`.
struct holder_settings : contender_options {
  cli::acquisition acquisition = {};
  bool events = false;
  /// Warn if the servers negotiate another session timeout. `lock` does not, because cron would mail the line each time.
  bool reports_timeout = false;
  /// COMMAND is a piece of work, which includes its background processes. A leader's sidecar must not delay a failover.
  bool awaits_work = false;
  /// COMMAND may have the terminal from the start. Otherwise the tool has to see Ctrl-C, as for the record of a job.
  bool lends_terminal = false;
  after_loss_action when_lost = after_loss_action::campaign_again;
  std::optional<duration> warn_before;
  health_check_settings check = {};
  std::optional<listen_address> http;
  /// For a scheduled job, where `acquisition` puts each run (job_arguments.hpp). Otherwise null.
  std::shared_ptr<job_run> job;
  bool repeats = false;  ///< After a run of the job, wait for the next one.
  /// For a job of `lock`: whether a firing after the given one was already due when the tool started.
  std::function<bool(job_time)> is_behind;
  bool has_period = false;   ///< With --once-per, only a requested retry is behind, whatever the host's clock says.
  bool may_give_up = false;  ///< The job's options can prevent a run although the firing has not succeeded.
  time_limit run_limit;      ///< The job's time limit, for messages.
  /// For `zkr reserve`, where `acquisition` puts the fencing token. Otherwise null.
  std::shared_ptr<std::int64_t> reserved_token;
  bool only_try = false;  ///< --try, which apply_wait_options() turns into `lock_wait`.
  /// The value of --wait, or zero for --try. `connection_settings::timeout` then limits the wait for the server.
  std::optional<duration> lock_wait;
  int not_acquired_status = exit_status::not_elected;  ///< The exit status after a timeout, a signal or a failed --try.
  std::vector<std::string> command;  ///< If it is empty, the tool holds the leadership until a signal arrives.
};

/// Acquires the leadership or the lock, and holds it while the command runs. @return the tool's exit status.
int run_holder(const connection_settings& connection, const holder_settings& settings,
               const inherited_signals& signals);

/// Adds the options for patterns, and --temporary-path.
void add_sharing_options(CLI::App& command, contender_options& contender);
/// Adds the options that `elect`, `lock` and `cron` have in common.
void add_holder_options(CLI::App& command, holder_settings& settings);
/// Adds the options that `elect` and `lock` have in common. `restart` receives the value of --restart.
void add_contender_options(CLI::App& command, holder_settings& settings, bool& restart);
/// Sets `id` to HOST-PID if the user gave none.
void set_default_id(std::string& id);

}  // namespace zkr::cli

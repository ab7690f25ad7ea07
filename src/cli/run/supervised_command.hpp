#pragma once

#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "cli/supervisor/supervisor.hpp"
#include "zkrecipes/grant.hpp"

namespace zkr::cli {

/// Follows the lease of a grant, which must outlive this object.
class lease_watch {
 public:
  /// @param wake  is called on a thread of the library when the grant is at risk or lost.
  lease_watch(const grant& watched, const std::function<void()>& wake)
      : grant_(watched), at_risk_(watched.at_risk(), wake), lost_(watched.lost(), wake) {}

  /// Returns the end of the lease, or nothing if the grant has ended.
  [[nodiscard]] std::optional<time_point> valid_until();
  [[nodiscard]] bool at_risk() const { return grant_.at_risk().stop_requested(); }

  /// An optional callback. valid_until() calls it whenever the end of the lease has changed.
  std::function<void(time_point before, time_point now)> on_change;
  time_point known_end = no_deadline;  ///< The last value of valid_until().

 private:
  const grant& grant_;
  std::stop_callback<std::function<void()>> at_risk_;
  std::stop_callback<std::function<void()>> lost_;
};

/// How a run has ended. No process of the command is left.
struct command_end {
  int status = 0;           ///< The exit status, as a shell reports it.
  bool has_run = false;     ///< False if the command was not started.
  bool terminated = false;  ///< The tool has ended the command, because of the lease or with terminate().
  bool cut_off = false;     ///< The command left processes that had to be terminated.
  int interrupt = 0;        ///< The signal with which the terminal has ended the command, or 0.
};

/// The conditions of one run.
struct run_terms {
  supervisor::environment environment = {};  ///< Each name must be in `detail::passed_variables`.
  std::string resource = {};                 ///< Names what the tool holds for the run, as in "the lock on /jobs".
  lease_watch* lease = nullptr;  ///< The lease that the command must not outlive. It must exist until the run ends.
  duration warn_before{};        ///< How long before its end the lease counts as at risk.
  /// Whether the grant is at risk only because it is being handed over. The command then has `handover_grace` to exit.
  std::function<bool()> is_handed_over = {};
  time_limit handover_grace = std::nullopt;
  time_point kill_at = no_deadline;  ///< When the command gets SIGKILL without a warning.
  duration work_wait{};              ///< See kill_policy::settings.
  std::function<void(const command_end&)> on_end = {};
};

/// Runs a command under a grant, one run at a time. Every process that the tool starts for the user runs in this way.
///
/// follow_lease() keeps the supervisor process informed of the lease's end, so that the supervisor sends SIGKILL in time even
/// if the tool hangs or dies. The command gets SIGTERM when the lease is at risk, and SIGKILL when the lease is lost.
class supervised_command {
 public:
  /// What the loop has to react to.
  enum class event {
    none,
    ended,     ///< The run has ended. Call finish().
    vanished,  ///< A supervising process was killed. No process of the command is left, and no further run can start.
    unsupervised  ///< The supervisor and the reaper were both killed. The command may still be running.
  };

  explicit supervised_command(supervisor runner) noexcept : supervisor_(std::move(runner)) {}

  void start(run_terms terms);
  /// Passes the state of the lease on to the supervisor. Call it after every wake-up, and at least every 100 ms.
  void follow_lease();
  /// Sends SIGTERM. SIGKILL follows after `grace`, or earlier if the lease is about to end. Further calls have no effect.
  void terminate(time_limit grace);
  /// Sends SIGKILL.
  void kill();
  /// Sends a signal to a running command. `typed` is true if the terminal has sent it to the tool's process group.
  void forward(int signal, bool typed = false);
  /// Reads the supervisor's reports. If the result is `ended`, `end` describes the run.
  [[nodiscard]] event read_reports(command_end& end);
  /// Calls run_terms::on_end, which may start the next run.
  void finish(const command_end& end) { std::exchange(terms_.on_end, nullptr)(end); }

  /// True until the command and all of its descendants have exited.
  [[nodiscard]] bool running() const noexcept { return running_; }
  /// Whether processes of the command have survived SIGKILL.
  [[nodiscard]] bool has_survivors() const noexcept { return survivors_ != survivors::none; }
  /// False if the run has lost its resource, so that a stopped command must not be resumed.
  [[nodiscard]] bool holds_resource() const noexcept { return terms_.lease != nullptr ? !lost_ : !terminating_; }
  [[nodiscard]] const std::string& resource() const noexcept { return terms_.resource; }
  [[nodiscard]] const supervisor& runner() const noexcept { return supervisor_; }
  /// The descriptor to poll for reports, or -1.
  [[nodiscard]] int fd() const noexcept { return vanished_ ? -1 : supervisor_.fd(); }

 private:
  /// Whether processes have survived SIGKILL, and if so, whether the last warning said that the resource is held or lost.
  enum class survivors { none, resource_held, resource_lost };

  [[nodiscard]] kill_policy::settings kill_settings() const;
  void report_work(pid_t process) const;
  void warn_of_survivors();

  supervisor supervisor_;
  run_terms terms_;
  time_point announced_{};  ///< The deadline that the supervisor knows.
  bool running_ = false;
  bool warned_ = false;  ///< The command has received SIGTERM.
  bool terminating_ = false;
  bool lost_ = false;
  bool vanished_ = false;
  survivors survivors_ = survivors::none;
};

}  // namespace zkr::cli

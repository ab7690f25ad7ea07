#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "zkrecipes/clock.hpp"

namespace zkr::cli {

/// Decides when to start a command that must not outlive its lease, and when to signal it. It does no I/O: it takes
/// events and returns actions.
///
/// The command gets SIGTERM when the lease is at risk. It and its descendants get SIGKILL at `valid_until - reserve`, or as
/// soon as the lease is known to be lost. A renewal moves that deadline, possibly to an earlier time, unless SIGTERM was
/// already sent. Leftovers, the descendants that remain when the command exits, are terminated too. If the command has exited
/// by itself, the leftovers first get some time to finish. If the command was asked to exit, they may run until the command's
/// deadline, because a shell script dies at once while the program that it has started is still cleaning up.
///
/// With `work_wait`, a command that has succeeded still counts as running while its *work* remains: the leftovers
/// that are not daemons. If the policy has to terminate that work, the command has failed.
class kill_policy {
 public:
  struct settings {
    /// How long before the end of the lease SIGKILL is sent. A killed process needs some time to exit.
    duration reserve = std::chrono::milliseconds(250);
    /// The time that leftovers have between SIGTERM and SIGKILL.
    duration leftover_grace = std::chrono::milliseconds(500);
    /// How long after SIGKILL the policy reports even though processes remain.
    duration give_up = std::chrono::seconds(1);
    /// The time that leftovers have before SIGTERM, if the command has exited by itself.
    duration leftover_wait = duration::zero();
    /// Replaces `leftover_grace` if a forwarded signal has asked the command to exit, which sets no deadline.
    duration shutdown_grace = std::chrono::seconds(10);
    /// After the command has exited with status 0, its descendants that are not daemons may run for this long, or for
    /// `leftover_wait` if that is longer. When they have exited, the daemons get `leftover_wait`. Zero turns this rule off, so
    /// that all descendants get only `leftover_wait`.
    duration work_wait = duration::zero();
  };

  // ---- events ----
  struct start {
    time_point valid_until;
  };
  struct renewed {
    time_point valid_until;
  };
  struct at_risk {};
  struct lost {};  ///< The lease has ended, or the process that would renew it has exited.
  struct forward {
    int signal;
  };
  struct terminate {};  ///< Like a forwarded SIGTERM, but the tool sets the time of SIGKILL with `renewed` or `lost`.
  struct spawn_failed {};
  /// The command itself has exited. `leftovers` is true if some of its descendants have not.
  struct command_ended {
    int wait_status;
    bool leftovers;
    bool interrupted = false;  ///< Ctrl-C has ended the command, so the leftovers count as asked to exit.
  };
  /// Whether non-daemon descendants of the command are still running. The caller sends this event periodically while
  /// `follows_work()` is true.
  struct work_seen {
    bool remains;
  };
  struct all_exited {};  ///< The last leftover has exited.
  struct timer {};       ///< The timer has expired. After SIGKILL, the caller also sends this event periodically.
  using event = std::variant<start, renewed, at_risk, lost, forward, terminate, spawn_failed, command_ended, work_seen,
                             all_exited, timer>;

  // ---- actions ----
  struct spawn {};
  struct send_signal {
    int signal;
  };
  /// Replaces the previous timer.
  struct set_timer {
    time_point at;
  };
  /// The policy has nothing more to do: all processes have exited, or those that remain have survived SIGKILL.
  /// `ended_by_us` is true if the lease was the reason. `wait_status` is unset if the command has not run, or not exited.
  struct report {
    std::optional<int> wait_status;
    bool ended_by_us;
    int work_ended_by = 0;  ///< The signal that terminated a successful command's non-daemon descendants, or 0.
  };
  using action = std::variant<spawn, send_signal, set_timer, report>;

  explicit kill_policy(settings times) : settings_(times) {}

  [[nodiscard]] std::vector<action> on(const event& what, time_point now);
  /// True from `start` until `report`.
  [[nodiscard]] bool busy() const noexcept { return phase_ != phase::idle; }
  /// True if the command was asked to exit, by a forwarded signal or because of the lease.
  [[nodiscard]] bool asked_to_exit() const noexcept { return signalled_ || ended_by_us_; }
  /// True while the policy terminates leftovers and waits for `all_exited`.
  [[nodiscard]] bool sweeping() const noexcept { return phase_ == phase::sweeping; }
  /// True while the policy needs `work_seen`.
  [[nodiscard]] bool follows_work() const noexcept {
    return phase_ == phase::waiting && settings_.work_wait > duration::zero() && wait_status_ == 0;
  }

 private:
  enum class phase {
    idle,
    running,
    ending,    ///< SIGTERM was sent, and SIGKILL follows at kill_at_.
    killed,    ///< SIGKILL was sent, and the command has not exited yet.
    waiting,   ///< The command has exited by itself, and leftovers may run until wait_until_.
    sweeping,  ///< The command has exited, and leftovers are being terminated, by wait_until_ at the latest.
  };
  using actions = std::vector<action>;

  void while_waiting(const event& what, time_point now, actions& out);
  /// Makes the run fail if non-daemon descendants are still running, because `cause` is about to terminate them.
  void abandon_work(const event& cause);
  void begin(time_point valid_until, time_point now, actions& out);
  void warn(actions& out);
  void kill(time_point now, actions& out);
  void sweep(const command_ended& end, time_point now, actions& out);
  void terminate_leftovers(time_point now, actions& out);
  void sweep_on(time_point now, actions& out);
  void finish(actions& out);

  settings settings_;
  phase phase_ = phase::idle;
  time_point kill_at_{};
  time_point wait_until_{};
  time_point work_until_{};
  /// A forwarded signal may mean "reload" instead of "exit". If the command still runs at this time, the policy no longer
  /// attributes the command's exit to that signal.
  time_point survives_at_{};
  bool signalled_ = false;     ///< A termination request was forwarded.
  bool has_deadline_ = false;  ///< The termination request was the event `terminate`.
  bool ended_by_us_ = false;
  bool leftovers_killed_ = false;
  int work_ended_by_ = 0;
  std::optional<int> wait_status_;
};

}  // namespace zkr::cli

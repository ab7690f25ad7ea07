#pragma once

#include <signal.h>

#include <chrono>
#include <optional>
#include <string_view>

#include "core/descriptor.hpp"

namespace zkr::cli {

/// What a signal means to the tool. signals.cpp has the table.
enum class signal_role {
  stop,            ///< The tool cleans up and exits.
  stop_or_reload,  ///< Like `stop`, but the tool keeps running if COMMAND survives the forwarded signal.
  other,
};
[[nodiscard]] signal_role role_of(int signal) noexcept;
/// Whether a signal may ask a process to exit.
[[nodiscard]] inline bool is_termination_request(int signal) noexcept { return role_of(signal) != signal_role::other; }
/// A command counts as having survived a signal if it still runs this long afterwards. The exit status does not show whether
/// the signal ended the command, because a signal handler that abandons the work often exits with 0.
inline constexpr std::chrono::seconds signal_survival_time{10};

/// Parses the value of --stop-signal, such as INT, int, SIGINT or 2.
[[nodiscard]] std::optional<int> parse_stop_signal(std::string_view text);
/// Returns a name such as INT, or an empty string if --stop-signal does not accept the signal.
[[nodiscard]] std::string_view stop_signal_name(int signal);

/// What a subcommand is doing. This decides which signals it handles. All other signals keep their default action.
enum class activity : unsigned {
  changing = 1,     ///< It changes znodes, and must not be killed halfway.
  following = 2,    ///< It runs until it is stopped.
  displaying = 4,   ///< It also draws on the terminal.
  supervising = 8,  ///< It runs commands.
};

/// The signal mask and dispositions that this process inherited. They are restored for each command that it starts.
class inherited_signals {
 public:
  /// Saves the signal mask and the dispositions. Then ignores SIGPIPE, blocks SIGTTOU and resets SIGCHLD so that this
  /// process can reap its children. Call it first at startup. In a process that adopts orphans, such as PID 1, the kernel
  /// reaps all children instead.
  static inherited_signals take_over() noexcept;
  /// Restores the saved mask and dispositions. Async-signal-safe.
  void restore() const noexcept;

  /// The signal that asks the command to exit. If the user has chosen one, restore() also unblocks it and restores its
  /// default action.
  int stop_signal = SIGTERM;

 private:
  sigset_t mask_{};
  struct sigaction pipe_ {};
  struct sigaction child_ {};
};

/// Stops this process group with SIGTSTP or SIGTTIN, and returns when it is continued. Both signals and SIGCONT must be
/// blocked.
/// @return false if the group was not stopped, because no shell could continue it.
bool stop_group(int signal) noexcept;
/// Whether a blocked signal that asks the tool to exit is waiting to be read.
[[nodiscard]] bool is_termination_pending() noexcept;
/// Ends this process by a signal that is blocked.
void end_by(int signal) noexcept;

/// Stops the kernel from reaping this process's children automatically, so that waitpid() returns their exit statuses.
void keep_exit_statuses() noexcept;

/// Kills this process with SIGINT if the user has pressed Ctrl-C. A shell aborts its script only if the child dies of that
/// signal. Runs after every subcommand has cleaned up. @return the exit status, if the process is still alive.
[[nodiscard]] int final_status(int status);
/// Makes final_status() ignore Ctrl-C. Call it if Ctrl-C is the normal way to end the subcommand, or if COMMAND handled it.
void accept_ctrl_c() noexcept;

/// Delivers signals through a descriptor that can be polled. The signals stay blocked after its destruction.
class signal_source {
 public:
  /// Blocks the signals in this thread and in the threads that it starts. Ignored signals (nohup, a shell's `&`) stay
  /// ignored.
  explicit signal_source(activity doing);

  [[nodiscard]] int fd() const noexcept { return fd_.get(); }
  /// Returns the next pending signal, if there is one.
  [[nodiscard]] std::optional<int> read() noexcept;
  /// Whether the last signal came from the keyboard, and so went to the whole process group.
  [[nodiscard]] bool typed() const noexcept { return typed_; }

 private:
  detail::descriptor fd_;
  bool typed_ = false;
};

}  // namespace zkr::cli

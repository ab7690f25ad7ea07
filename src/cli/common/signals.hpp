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
  stop_or_reload,  ///< The same, unless the tool forwards it to a command that survives it.
  other,
};
[[nodiscard]] signal_role role_of(int signal) noexcept;
/// Whether a signal may ask a process to exit.
[[nodiscard]] inline bool is_termination_request(int signal) noexcept { return role_of(signal) != signal_role::other; }
/// A command has survived a signal if it still runs this much later. Its exit status does not tell, because a handler
/// that abandons the work often exits with 0.
inline constexpr std::chrono::seconds signal_survival_time{10};

/// Parses the value of --stop-signal, such as INT, int, SIGINT or 2.
[[nodiscard]] std::optional<int> parse_stop_signal(std::string_view text);
/// Returns a name such as INT, or an empty string if --stop-signal does not accept the signal.
[[nodiscard]] std::string_view stop_signal_name(int signal);

/// What a subcommand is doing, which decides the signals that it handles. The others keep their default action.
enum class activity : unsigned {
  changing = 1,     ///< It changes znodes, and must not be killed halfway.
  following = 2,    ///< It runs until it is stopped.
  displaying = 4,   ///< It also draws on the terminal.
  supervising = 8,  ///< It runs commands.
};

/// The signal mask and the dispositions that this process was started with; a command that it starts gets them back.
class inherited_signals {
 public:
  /// Notes them, then ignores SIGPIPE, blocks SIGTTOU and has children collected by us. Called first of all.
  /// In a process that adopts orphans, such as PID 1, the kernel reaps all children instead.
  static inherited_signals take_over() noexcept;
  /// Puts them back. Async-signal-safe.
  void restore() const noexcept;

  /// The signal that asks the command to exit. If the user has chosen one, restore() also lets it through.
  int stop_signal = SIGTERM;

 private:
  sigset_t mask_{};
  struct sigaction pipe_ {};
  struct sigaction child_ {};
};

/// Stops the process group that we are in, with SIGTSTP or SIGTTIN, until it goes on. Both, and SIGCONT, are blocked.
/// @return false where it was not stopped: there is no shell that could let it go on.
bool stop_group(int signal) noexcept;
/// Whether a blocked signal that asks the tool to exit is waiting to be read.
[[nodiscard]] bool is_termination_pending() noexcept;
/// Ends this process by a signal that is blocked.
void end_by(int signal) noexcept;

/// Makes exited children wait for waitpid(), even if this process or its parent adopts orphans.
void keep_exit_statuses() noexcept;

/// Ends this process by SIGINT if the user has pressed Ctrl-C, because a shell stops its script only then. Every
/// subcommand passes through here after it has cleaned up. @return the status to exit with otherwise.
[[nodiscard]] int final_status(int status);
/// Makes final_status() ignore Ctrl-C, because that is the normal end of this subcommand, or COMMAND has handled it.
void accept_ctrl_c() noexcept;

/// Signals as something to poll for. They stay blocked afterwards.
class signal_source {
 public:
  /// Blocks the signals in this thread, and in those that it starts; ones that are ignored (nohup, a shell's `&`) stay so.
  explicit signal_source(activity doing);

  [[nodiscard]] int fd() const noexcept { return fd_.get(); }
  /// The next one that has arrived.
  [[nodiscard]] std::optional<int> read() noexcept;
  /// Whether the last one was typed, and so sent to all of our process group.
  [[nodiscard]] bool typed() const noexcept { return typed_; }

 private:
  detail::descriptor fd_;
  bool typed_ = false;
};

}  // namespace zkr::cli

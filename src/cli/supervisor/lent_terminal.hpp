#pragma once

#include <sys/types.h>
#include <termios.h>

#include <optional>

#include "core/descriptor.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::cli {

/// Lends the tool's controlling terminal to the command, which runs in a process group of its own. A terminal has one
/// foreground group, and stops every other group that reads from it. The caller must have SIGTTOU blocked.
class lent_terminal {
 public:
  /// Must be called in the tool's process group.
  lent_terminal() noexcept;

  /// Whether the tool has a controlling terminal.
  [[nodiscard]] bool exists() const noexcept { return terminal_.get() >= 0; }
  /// The tool's process group.
  [[nodiscard]] pid_t tool_group() const noexcept { return tool_; }
  /// The foreground group, or -1 if there is no terminal.
  [[nodiscard]] pid_t front() const noexcept;
  /// Whether the tool's group is the foreground group.
  [[nodiscard]] bool tool_in_front() const noexcept { return front() == tool_; }
  /// Whether the user's shell job is in the foreground. That job is the tool's group, plus the command of each zkr in that group.
  [[nodiscard]] bool job_in_front() const { return job_front().has_value(); }
  /// Makes `group` the foreground group, if the tool's group is that now. @return whether it has done so.
  bool lend(pid_t group) noexcept;
  /// Like lend(), but works whenever job_in_front() is true, so it can take the terminal from another zkr's command.
  bool claim(pid_t group);
  /// Whether the terminal was lent and has not been taken back.
  [[nodiscard]] bool lent() const noexcept { return lent_; }
  /// Returns the terminal to the tool's group after the command has exited, unless another job has taken it meanwhile.
  /// @param restore_modes  true if the command had no chance to restore the terminal's modes itself.
  void take_back(bool restore_modes) noexcept;

 private:
  /// Returns the foreground group if job_in_front().
  [[nodiscard]] std::optional<pid_t> job_front() const;
  bool hand_over(pid_t from, pid_t to) noexcept;

  detail::descriptor terminal_;
  pid_t tool_ = 0;
  pid_t borrower_ = 0;
  termios modes_{};
  bool lent_ = false;
};

/// Whether this process is the only one in its shell job. Only then may the tool lend the terminal before the command
/// asks for it. Otherwise a script that runs the tool would miss Ctrl-C, or another process of the pipeline could lose
/// the terminal while it prompts for a password.
[[nodiscard]] bool is_whole_shell_job() noexcept;

/// Resumes the other processes in the tool's group, such as a pager, after the kernel has stopped them for using the
/// terminal.
///
/// The tool does not stop with them, because it has to renew its lease. The shell therefore considers the job running,
/// and its `fg` sends no SIGCONT. So the tool continues them itself, as soon as they can have the terminal.
class stopped_neighbours {
 public:
  /// Call it when SIGTTIN or SIGTTOU has arrived.
  void note_request();
  /// Gives the stopped processes the terminal and continues them, if the user's job is in the foreground.
  /// @return when to call this function again.
  time_point resume();
  /// Like resume(), but without a delay, for a tool that is about to exit.
  void resume_now();

 private:
  std::optional<lent_terminal> terminal_;
  time_point next_try_ = no_deadline;
};

}  // namespace zkr::cli

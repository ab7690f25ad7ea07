#pragma once

#include <sys/types.h>
#include <termios.h>

#include "cli/common/descriptor.hpp"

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
  /// Makes `group` the foreground group. @return false if the tool is in the background.
  bool lend(pid_t group) noexcept;
  /// Whether the terminal was lent and has not been taken back.
  [[nodiscard]] bool lent() const noexcept { return lent_; }
  /// Returns the terminal to the tool's group after the command has exited, unless another job has taken it meanwhile.
  /// @param restore_modes  true if the command had no chance to restore the terminal's modes itself.
  void take_back(bool restore_modes) noexcept;

 private:
  descriptor terminal_;
  pid_t tool_ = 0;
  pid_t borrower_ = 0;
  termios modes_{};
  bool lent_ = false;
};

}  // namespace zkr::cli

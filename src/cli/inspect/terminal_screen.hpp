#pragma once

#include <sys/types.h>
#include <termios.h>

#include <cstddef>
#include <functional>
#include <string>

#include "cli/common/output_end.hpp"
#include "cli/common/signals.hpp"
#include "core/descriptor.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::cli {

/// Switches to the terminal's alternate screen, without cursor, echo and line editing, for the lifetime of this object.
/// A small child process, the keeper, restores the terminal if this process is killed.
class terminal_screen {
 public:
  /// Whether standard output is a terminal that supports this.
  [[nodiscard]] static bool available();

  terminal_screen();
  terminal_screen(const terminal_screen&) = delete;
  terminal_screen& operator=(const terminal_screen&) = delete;
  ~terminal_screen();

  /// Restores the terminal, and stops the process as Ctrl-Z does. Switches back when the process is continued.
  void stop_here();

  struct extent {
    std::size_t columns;
    std::size_t rows;
  };
  /// Returns the current size of the window.
  [[nodiscard]] static extent size();
  /// Shows as much of the text as the window has rows for. Long lines are wrapped.
  /// @return whether the terminal is still there.
  [[nodiscard]] bool show(const std::string& text) const;

 private:
  void take() const;
  void give_back() const;

  termios before_{};
  /// The write end of a pipe to the child process. The child exits when it reads a byte, and restores the terminal at EOF.
  detail::descriptor keeper_end_;
  pid_t keeper_ = -1;
};

/// The output, the keys and the signals of a command that refreshes a report until the user ends it.
struct live_display {
  /// Waits until `until`, or for an event of `awaited`. @return the exit status, if the command has to end.
  /// @param report  Returns the text for a screen that has to be drawn again.
  std::optional<int> wait(std::vector<pollfd> awaited, time_point until, const std::function<std::string()>& report);

  signal_source signals{activity::displaying};
  std::optional<terminal_screen> screen;
  bool has_keys = ::isatty(STDIN_FILENO) != 0;
};

}  // namespace zkr::cli

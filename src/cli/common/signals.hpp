#pragma once

#include <signal.h>

#include <initializer_list>
#include <optional>

#include "cli/common/descriptor.hpp"

namespace zkr::cli {

/// The signal mask and the dispositions that this process was started with; a command that it starts gets them back.
class inherited_signals {
 public:
  /// Notes them, then ignores SIGPIPE (a write says EPIPE) and has children collected by us. Called first of all.
  static inherited_signals take_over() noexcept;
  /// Puts them back. Async-signal-safe.
  void restore() const noexcept;

 private:
  sigset_t mask_{};
  struct sigaction pipe_ {};
  struct sigaction child_ {};
  struct sigaction output_ {};
};

/// Stops the process group that we are in, with SIGTSTP or SIGTTIN, until it goes on. SIGTSTP and SIGCONT are blocked.
/// @return false where it was not stopped: there is no shell that could let it go on.
bool stop_group(int signal) noexcept;
/// Whether a blocked signal that asks the tool to exit is waiting to be read.
[[nodiscard]] bool is_termination_pending() noexcept;
/// Ends this process by a signal that is blocked.
void end_by(int signal) noexcept;

/// Signals as something to poll for. They stay blocked afterwards.
class signal_source {
 public:
  /// Blocks `wanted` in this thread, and in those that it starts; ones that are ignored (nohup, a shell's `&`) stay so.
  explicit signal_source(std::initializer_list<int> wanted);

  [[nodiscard]] int fd() const noexcept { return fd_.get(); }
  /// The next one that has arrived.
  [[nodiscard]] std::optional<int> read() noexcept;
  /// Whether the last one was typed, and so sent to all of our process group.
  [[nodiscard]] bool typed() const noexcept { return typed_; }

 private:
  descriptor fd_;
  bool typed_ = false;
};

}  // namespace zkr::cli

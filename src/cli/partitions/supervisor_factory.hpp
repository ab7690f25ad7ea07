#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/descriptor.hpp"
#include "cli/common/signals.hpp"
#include "cli/run/supervising_child.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// Starts any number of supervisors (cli/run/supervisor.hpp) for one command.
///
/// A supervisor must be forked from a process without threads, but `zkr shard` learns only after connecting how many it
/// needs. The factory is therefore a process of its own: tool -> factory -> reaper -> supervisor -> command.
///
/// The destructor waits until all supervisors have exited, so close their sockets first.
class supervisor_factory {
 public:
  /// Forks the factory. Call it before this process starts threads or opens sockets.
  /// @param clean_up  runs in the factory after the last supervisor has exited, even if the tool was killed.
  /// @par Errors  io_error.
  static result<supervisor_factory> start(const std::vector<std::string>& command, const inherited_signals& for_command,
                                          const std::function<void()>& clean_up);

  /// Starts a supervisor, and returns its socket, which carries the packets of supervisor_messages.hpp. Closing the
  /// socket kills the command and ends the supervisor. If the fork fails, the peer closes the socket.
  /// @par Errors  io_error.
  [[nodiscard]] result<descriptor> new_supervisor() const;

  /// Like `supervisor::all_clear()`, for all supervisors together.
  [[nodiscard]] int all_clear() const noexcept { return process_.all_clear(); }

 private:
  explicit supervisor_factory(supervising_child process) noexcept : process_(std::move(process)) {}

  supervising_child process_;
};

}  // namespace zkr::cli

#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/descriptor.hpp"
#include "cli/common/signals.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// Starts any number of supervisors (cli/run/supervisor.hpp) for one command.
///
/// A supervisor must be forked from a process without threads, but `zkr shard` learns only after connecting how many it
/// needs. The factory is therefore a process of its own: tool -> factory -> reaper -> supervisor -> command.
class supervisor_factory {
 public:
  /// Forks the factory. Call it before this process starts threads or opens sockets.
  /// @param clean_up  runs in the factory after the last supervisor has exited, even if the tool was killed.
  /// @par Errors  io_error.
  static result<supervisor_factory> start(const std::vector<std::string>& command, const inherited_signals& for_command,
                                          const std::function<void()>& clean_up);

  supervisor_factory(supervisor_factory&& other) noexcept;
  supervisor_factory& operator=(supervisor_factory&&) = delete;
  /// Waits until all supervisors have exited, so close their sockets first.
  ~supervisor_factory();

  /// Starts a supervisor, and returns its socket, which carries the packets of supervisor_messages.hpp. Closing the
  /// socket kills the command and ends the supervisor. If the fork fails, the peer closes the socket.
  /// @par Errors  io_error.
  [[nodiscard]] result<descriptor> new_supervisor() const;

  /// Like `supervisor::all_clear()`, for all supervisors together.
  [[nodiscard]] int all_clear() const noexcept { return all_clear_.get(); }

 private:
  supervisor_factory(descriptor socket, descriptor all_clear, pid_t pid) noexcept
      : socket_(std::move(socket)), all_clear_(std::move(all_clear)), pid_(pid) {}

  descriptor socket_;
  descriptor all_clear_;
  pid_t pid_ = 0;
};

}  // namespace zkr::cli

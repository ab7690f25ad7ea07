#pragma once

#include <functional>
#include <utility>

#include "cli/supervisor/supervisor.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// Starts any number of supervisors (cli/supervisor/supervisor.hpp) for one command.
///
/// A supervisor must be forked from a process without threads, but `zkr shard` learns only after connecting how many it
/// needs. The factory is therefore a process of its own: tool -> factory -> reaper -> supervisor -> command.
///
/// The destructor waits until all supervisors have exited, so destroy them first.
class supervisor_factory {
 public:
  /// Forks the factory. Call it before this process starts threads or opens sockets.
  /// @param clean_up  runs in the factory after the last supervisor has exited, even if the tool was killed.
  /// @par Errors  io_error.
  static result<supervisor_factory> start(const command_spec& command, const std::function<void()>& clean_up);

  /// Starts a supervisor. If the fork fails, the returned object's read() reports that the supervisor is gone.
  /// @par Errors  io_error.
  [[nodiscard]] result<supervisor> new_supervisor() const;

  /// Like `supervisor::all_clear()`, for all supervisors together.
  [[nodiscard]] int all_clear() const noexcept { return process_.all_clear(); }

 private:
  explicit supervisor_factory(supervising_child process) noexcept : process_(std::move(process)) {}

  supervising_child process_;
};

}  // namespace zkr::cli

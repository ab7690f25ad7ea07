#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/common/signals.hpp"
#include "cli/supervisor/kill_policy.hpp"
#include "cli/supervisor/supervisor_messages.hpp"
#include "core/descriptor.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// Returns the two ends of a socket that keeps the boundaries of packets. @par Errors  io_error.
[[nodiscard]] result<std::pair<detail::descriptor, detail::descriptor>> packet_socket_pair();

/// Owns a child of the tool that supervises commands, together with the socket and the pipe that connect the two.
class supervising_child {
 public:
  /// The child's main function. It gets its end of the socket and the write end of the pipe.
  using main_function = std::function<void(detail::descriptor socket, detail::descriptor all_clear)>;

  /// Forks the child, which exits when `body` returns. Call it before this process starts threads or opens sockets.
  /// @par Errors  io_error.
  static result<supervising_child> start(const main_function& body);

  /// Owns only the socket, for a supervising process that is not a child of the tool.
  explicit supervising_child(detail::descriptor socket) noexcept : socket_(std::move(socket)) {}
  supervising_child(supervising_child&& other) noexcept;
  supervising_child& operator=(supervising_child&&) = delete;
  /// Closes the socket, and waits until the child has exited.
  ~supervising_child();

  [[nodiscard]] int socket() const noexcept { return socket_.get(); }
  /// The read end of the pipe; see `supervisor::all_clear()`.
  [[nodiscard]] int all_clear() const noexcept { return all_clear_.get(); }
  [[nodiscard]] pid_t pid() const noexcept { return pid_; }
  /// Limits the destructor's wait. If the child has not written to the all_clear() pipe within `timeout_ms`, the
  /// destructor returns and leaves the child running.
  void limit_wait(int timeout_ms) noexcept { wait_ms_ = timeout_ms; }
  /// Resumes the child if it has been stopped.
  void resume() const noexcept;

 private:
  supervising_child(detail::descriptor socket, detail::descriptor all_clear, pid_t pid) noexcept
      : socket_(std::move(socket)), all_clear_(std::move(all_clear)), pid_(pid) {}

  detail::descriptor socket_;
  detail::descriptor all_clear_;
  pid_t pid_ = 0;
  int wait_ms_ = -1;
};

/// The tool's handle to the two processes that run the command: tool -> reaper -> supervisor -> command.
///
/// The supervisor is the command's parent. It knows when the lease ends, so it terminates the command in time even if
/// the tool is stopped. If the tool is killed, the supervisor sees its socket close. The reaper and the supervisor are
/// both child subreapers, and each of them kills all of the command's processes if the other one is killed.
///
/// The destructor kills the command, if it is running, and waits until all processes have exited.
class supervisor {
 public:
  /// Changes to the command's environment. A name without a value removes that variable.
  using environment = std::vector<std::pair<std::string, std::optional<std::string>>>;

  struct report {
    using kind = from_supervisor::kind;
    kind what = kind::unsupervised;
    pid_t pid = 0;
    std::optional<int> wait_status = {};  ///< For `ended`. Unset if the command was not started.
    /// For `ended`. True if exec failed, so that the status does not come from the program.
    bool exec_failed = false;
    bool ended_by_us = false;  ///< For `ended`. True if the command was terminated because of the lease.
    bool cut_off = false;      ///< For `ended`. True if the command left processes that had to be terminated.
    int signal = 0;  ///< For `stopped`, the stop signal. For `ended`, the terminal's signal that ended the command.
  };

  /// Forks the processes. Call it before this process starts threads or opens sockets.
  /// @par Errors  io_error.
  static result<supervisor> start(const std::vector<std::string>& command, const inherited_signals& for_command,
                                  command_kind kind = command_kind::foreground);
  /// Takes over the socket of a supervisor that another process has started. It has no pid() and no all_clear().
  supervisor(detail::descriptor socket, command_kind kind) noexcept : reaper_(std::move(socket)), kind_(kind) {}

  [[nodiscard]] command_kind kind() const noexcept { return kind_; }
  [[nodiscard]] int fd() const noexcept { return reaper_.socket(); }
  /// The read end of a pipe. A byte arrives when all of the command's processes have exited, and no new run can start. If the
  /// reaper and the supervisor are both killed, the pipe is closed without that byte.
  [[nodiscard]] int all_clear() const noexcept { return reaper_.all_clear(); }
  /// The tool's child, which is the reaper.
  [[nodiscard]] pid_t pid() const noexcept { return reaper_.pid(); }

  /// Runs the command under a lease, with the variables of `added` in its environment.
  void run(time_point valid_until, const kill_policy::settings& settings, const environment& added);
  void renewed(time_point valid_until);
  void at_risk();
  void lost();
  void terminate();
  /// @param typed  true if the terminal has sent the signal to the tool's whole process group.
  void forward(int signal, bool typed = false);
  /// Keeps the next SIGCONT from lending the terminal to the command again, because another process needs it.
  void recall_terminal() const;
  /// Stops the tool's process group, because the terminal has stopped the command. Returns when the group is resumed.
  /// The group does not stop if the command can get the terminal without the user's `fg`.
  void stop_like(const report& command);
  /// If Ctrl-C has terminated the command, sends the same signal to the tool's process group, so that a script that
  /// runs the tool is interrupted too.
  void end_like_command() const noexcept;

  /// Returns the next report, or nothing if none is waiting.
  [[nodiscard]] std::optional<report> read();

 private:
  supervisor(supervising_child reaper, command_kind kind) noexcept : reaper_(std::move(reaper)), kind_(kind) {}
  void send(const to_supervisor& packet, const std::string& tail = {}) const;

  supervising_child reaper_;
  command_kind kind_;
  int typed_ = 0;           // the last signal that the terminal sent to the tool's process group
  int interrupted_by_ = 0;  // the signal from the terminal that terminated the command
};

/// Sets what the next run of a `command_kind::fed` command reads. Call it only while no process of the command exists.
/// @par Errors  io_error.
[[nodiscard]] result<void> set_command_input(std::string_view data);

}  // namespace zkr::cli

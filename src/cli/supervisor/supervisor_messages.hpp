#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "cli/common/signals.hpp"
#include "cli/supervisor/descendants.hpp"
#include "cli/supervisor/kill_policy.hpp"

// The packets that the tool exchanges with the supervisor and the reaper. All three run the same executable, so the
// structures are sent as they are.
namespace zkr::cli {

/// How a command is connected to the user.
enum class command_kind {
  foreground,   ///< It inherits standard input, and gets the terminal as soon as it tries to use the terminal.
  interactive,  ///< Like `foreground`, but it starts with the terminal if the tool is in the foreground.
  fed,          ///< Like `foreground`, but it reads the data of `set_command_input()`.
  detached,     ///< It has no terminal and no input, because several commands run at the same time.
  probe,        ///< Like `detached`, but its output is discarded, and its leftovers are killed without a message.
  editor,  ///< It has the terminal from the start. If it exits by itself, the processes that it leaves keep running.
};

struct command_spec {
  std::vector<std::string> words;
  inherited_signals signals;  ///< The signal mask and the dispositions that the command starts with.
  command_kind kind = command_kind::foreground;

  [[nodiscard]] bool may_use_terminal() const { return kind != command_kind::detached && kind != command_kind::probe; }
};

struct to_supervisor {
  enum class kind : std::int32_t { run, renewed, at_risk, lost, forward, terminate, recall_terminal };
  kind what = kind::lost;
  std::int32_t signal = 0;
  time_point valid_until{};
  kill_policy::settings settings{};
  // A `run` packet is followed by "NAME=VALUE" and a zero byte for each environment variable, or "NAME" to remove one.
};

struct from_supervisor {
  enum class kind : std::int32_t {
    started,      ///< The command is running. `pid` is its PID and its process group.
    stopped,      ///< The terminal has stopped the command. The tool should stop too, with `supervisor::stop_like`.
    working,      ///< The command has succeeded a while ago, and its descendant `pid` is still working.
    survivors,    ///< Some processes have survived SIGKILL. `ended` or `vanished` follows when they have exited.
    ended,        ///< The command and all of its descendants have exited.
    vanished,     ///< The supervisor or the reaper was killed. The command and all of its descendants have exited.
    unsupervised  ///< Never sent. The supervisor and the reaper were both killed, so the command may still be running.
  };
  kind what = kind::ended;
  pid_t pid = 0;
  std::int32_t wait_status = 0;  ///< For `stopped`, the signal.
  bool has_status = false;
  bool exec_failed = false;
  bool ended_by_us = false;
  bool had_terminal = false;
  bool cut_off = false;
};

static_assert(std::is_trivially_copyable_v<to_supervisor> && std::is_trivially_copyable_v<from_supervisor>);

/// Sends a packet without blocking. @return false if the peer has exited or does not read, or the packet is too large.
bool send_packet(int socket, const void* head, std::size_t bytes, const std::string& tail = {}) noexcept;
/// Returns the next packet, an empty string if the peer has exited, or nothing if no packet is waiting.
[[nodiscard]] std::optional<std::string> receive_packet(int socket);

/// Sends a packet to the tool.
void notify_tool(int socket, from_supervisor packet) noexcept;
/// Writes a byte to the pipe of `supervisor::all_clear()`, to report that no process of the command is left. If the
/// tool has died, its companion process waits for this byte before it closes the session.
void report_all_clear(int pipe) noexcept;
/// Notifies the tool that descendants have survived SIGKILL, and names them on standard error. The tool cannot print
/// the names itself, because it may be stopped or dead.
void report_survivors(int socket);
/// Names on standard error the processes that were terminated after the command had exited.
void report_cut_off(const std::vector<process_info>& processes);

}  // namespace zkr::cli

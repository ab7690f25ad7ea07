#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "cli/run/descendants.hpp"
#include "cli/run/kill_policy.hpp"

// The packets that the tool exchanges with the supervisor and the reaper. All three run the same executable, so the
// structures are sent as they are.
namespace zkr::cli {

struct to_supervisor {
  enum class kind : std::int32_t { run, renewed, at_risk, lost, forward };
  kind what = kind::lost;
  std::int32_t signal = 0;
  time_point valid_until{};
  kill_policy::settings settings{};
  // A `run` packet is followed by "NAME=VALUE" and a zero byte for each environment variable.
};

struct from_supervisor {
  /// See `supervisor::report::kind`.
  enum class kind : std::int32_t { started, stopped, survivors, ended, vanished };
  kind what = kind::ended;
  pid_t pid = 0;
  std::int32_t wait_status = 0;  ///< For `stopped`, the signal.
  bool has_status = false;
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
/// Allows the tool's companion process to close the session if the tool is dead; see `supervisor::all_clear()`.
void report_all_clear(int pipe) noexcept;
/// Notifies the tool that descendants have survived SIGKILL, and names them on standard error. The tool cannot print
/// the names itself, because it may be stopped or dead.
void report_survivors(int socket);
/// Names on standard error the processes that were terminated after the command had exited.
void report_cut_off(const std::vector<process_info>& processes);

}  // namespace zkr::cli

#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

// Reads what /proc says about a process.
namespace zkr::detail {

/// A process, as /proc/PID/stat described it at one moment.
struct process_info {
  pid_t pid = 0;
  pid_t parent = 0;
  pid_t group = 0;
  std::uint64_t start_time = 0;  ///< Distinguishes the process from a later one that reuses its PID.
  bool zombie = false;           ///< All of its threads have exited, so its files and ports are closed.
  bool stopped = false;          ///< A signal has stopped it.
  std::string name = {};
};

/// Describes one process. Returns nothing if it does not exist or /proc is not mounted.
[[nodiscard]] std::optional<process_info> read_process(pid_t pid);

/// Returns an empty string if the file cannot be read, which usually means that the process has exited.
[[nodiscard]] std::string read_proc_file(const std::string& path);

}  // namespace zkr::detail

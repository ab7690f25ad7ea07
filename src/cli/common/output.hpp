#pragma once

#include <optional>
#include <string>

#include "zkrecipes/clock.hpp"

// The standard streams and the directories that the tool shares with the commands that it runs.
namespace zkr::cli {

/// Makes every write to platform::error_stream() succeed, so that a closed terminal or a full disk never ends the tool.
void let_errors_be_lost();
/// Makes writes to `stderr` drop a message if the reader is stalled, so that the reader cannot block an event loop.
void limit_waits_for_stderr() noexcept;

/// Waits while the reader of standard output is stalled.
/// @return false if a blocked termination signal arrives, or if the reader is still stalled at `until`.
[[nodiscard]] bool wait_for_output(time_point until = no_deadline);
/// Writes a line to standard output in one piece, so that the lines of several writers do not mix.
/// @return false if the write or wait_for_output() fails.
[[nodiscard]] bool print_line(std::string line, time_point until = no_deadline);

/// Detects problems of this host, such as a closed standard output, that would make any COMMAND fail.
class host_fault_check {
 public:
  host_fault_check();

  /// Returns a clause such as "standard output was closed", or nothing if there is no such fault.
  [[nodiscard]] std::optional<std::string> fault() const;

 private:
  bool had_temporary_directory_;
};

}  // namespace zkr::cli

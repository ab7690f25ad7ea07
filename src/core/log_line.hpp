#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "zkrecipes/log_level.hpp"

// Log lines of the form "2026-01-31T23:59:59.999Z info event=NAME key=value ...".
namespace zkr::detail {

/// Formats a number as "0x1f", as ZooKeeper prints session IDs and zxids.
[[nodiscard]] std::string hex(std::int64_t number);
/// Returns plain text unchanged. Other text is quoted, with escapes for quotes, backslashes and all bytes outside
/// printable ASCII, so that it cannot inject another pair or line.
[[nodiscard]] std::string log_value(std::string_view text);
/// Writes a line, which must end in a line feed, to standard error in one piece. It neither waits nor raises a signal, on
/// any thread, so all of the library's output goes through it. Returns false if it would have had to wait.
bool write_to_stderr(std::string line);
/// Prefixes the time and the level, and writes the line to standard error immediately. It does not block on a full
/// pipe. Instead it drops and counts lines, and reports the count before the next line that fits. It is thread-safe.
void write_log_line(log_level level, std::string_view text);

}  // namespace zkr::detail

#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/ascii.hpp"
#include "core/duration_text.hpp"
#include "core/platform/system_calls.hpp"
#include "core/shell_word.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::cli {

using detail::format_duration;
using detail::parse_duration;
using detail::parse_number;

/// Makes untrusted text safe to print on one line of a terminal. Control characters and invalid UTF-8 are escaped, as
/// in "\x1b".
[[nodiscard]] std::string printable(std::string_view text);
/// Like `printable`, but keeps tabs and line endings.
[[nodiscard]] std::string printable_lines(std::string_view text);

using detail::shell_word;

/// Registers `word` as a secret if it looks like credentials or like a URI with options. Messages that quote a misplaced
/// argument then show only its start. Paths and valid server lists are not hidden. Call it before starting any thread.
void hide_secrets_of(std::string_view word);
/// Like hide_secrets_of(), for an argument that is known to be USER or USER:PASSWORD.
void hide_password_after_user(std::string_view word);
/// Replaces the registered secrets in `message` with asterisks.
[[nodiscard]] std::string without_secrets(std::string message);

/// Prints a line on standard error, after the tool's name.
template <typename... Values>
void print_message(fmt::format_string<Values...> text, Values&&... values) {
  fmt::print(platform::error_stream(), "zkr: {}\n",
             without_secrets(fmt::format(text, std::forward<Values>(values)...)));
}
/// Prints a line like print_message(), and returns `status`.
template <typename... Values>
[[nodiscard]] int exit_with(int status, fmt::format_string<Values...> text, Values&&... values) {
  print_message(text, std::forward<Values>(values)...);
  return status;
}

/// As in "1 task" and "2 tasks".
[[nodiscard]] std::string counted(std::size_t count, std::string_view noun);
/// Rounds down to one unit, as in "90s", "5m", "36h" and "3d". A negative duration counts as zero.
[[nodiscard]] std::string rough_duration(std::int64_t milliseconds);

/// Nanoseconds on CLOCK_BOOTTIME.
[[nodiscard]] inline long long nanoseconds(time_point at) {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(at.time_since_epoch()).count();
}

}  // namespace zkr::cli

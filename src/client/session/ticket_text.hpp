#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/session_ticket.hpp"

// A ticket is stored as one line: "zkrecipes-session 1 ID PASSWORD", the last two in hexadecimal digits. A file of
// session_ticket::save() has a second line, "timeout MILLISECONDS", if the ticket knows the session's timeout.
namespace zkr::detail {

inline constexpr std::string_view ticket_magic = "zkrecipes-session 1 ";

/// Returns the line, including its newline.
[[nodiscard]] std::string format_ticket(std::int64_t id, const session_ticket::password& secret);
/// Returns nothing unless `line` is exactly one such line. The ticket lacks the timeout.
[[nodiscard]] std::optional<session_ticket> parse_ticket(std::string_view line);

}  // namespace zkr::detail

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/clock.hpp"

namespace zkr::detail {

/// Parses an integer with a unit and no spaces: "500ms", "10s", "2m", "1h", "7d" (also ns and us). Returns nothing if
/// the text is malformed or too large for a `duration`.
[[nodiscard]] std::optional<duration> parse_duration(std::string_view text);

/// Formats a duration in the largest unit that is exact: "10s", "1500ms", "0s".
[[nodiscard]] std::string format_duration(duration span);

/// Formats milliseconds since 1970 as "2026-01-31T23:59:59.999Z", or as a number with "ms" if they are more than 10,000 years.
/// Unlike gmtime_r it takes no lock, so a forked child may call it.
[[nodiscard]] std::string utc(std::int64_t milliseconds);

}  // namespace zkr::detail

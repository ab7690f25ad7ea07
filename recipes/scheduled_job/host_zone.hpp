#pragma once

#include <string>
#include <string_view>

#include "zkrecipes/recipes/job_schedule.hpp"

// Schedules in the time zone that cron uses on this host, for the tool.
namespace zkr::recipes {

/// Returns the name of the zone that `TZ` or the files `localtime` and `timezone` in `etc` select. A schedule needs the
/// name, because other hosts read the schedule too.
///
/// @par Errors  invalid_argument, if there is no name, or if the file in use has other rules than the zone of that name.
[[nodiscard]] result<std::string> host_time_zone(const std::string& etc = "/etc");
/// The same, but it ignores `TZ`, as Debian's cron does.
[[nodiscard]] result<std::string> system_time_zone();

/// Like job_schedule::parse(), for `--time-zone`. If `zone` is empty, a cron expression is in this host's zone.
[[nodiscard]] result<job_schedule> parse_local_schedule(std::string_view text, const std::string& zone);

}  // namespace zkr::recipes

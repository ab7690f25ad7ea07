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

/// Like job_schedule::parse(), for `--time-zone`. If `zone` is empty, a cron expression is in this host's zone.
[[nodiscard]] result<job_schedule> parse_local_schedule(std::string_view text, const std::string& zone);

/// Checks that a schedule has the same firings in three zones: that of `TZ`, that of `CRON_TZ`, and the system's. Cron
/// implementations differ in which zone they obey, but all pass both variables to the job.
///
/// @par Errors  invalid_argument, if the firings differ, or if one of the zones cannot be used.
[[nodiscard]] result<void> check_zones_of_cron(const job_schedule& schedule, job_time now,
                                               const std::string& etc = "/etc");

}  // namespace zkr::recipes

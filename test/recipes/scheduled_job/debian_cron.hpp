#pragma once

#include <cstdlib>
#include <ctime>
#include <functional>
#include <vector>

#include "zkrecipes/recipes/job_schedule.hpp"

namespace zkr::testing {

inline job_time utc_time(int year, unsigned month, unsigned day, int hour = 0, int minute = 0) {
  const std::chrono::year_month_day date{std::chrono::year(year), std::chrono::month(month), std::chrono::day(day)};
  return std::chrono::sys_days(date) + std::chrono::hours(hour) + std::chrono::minutes(minute);
}

/// A model of the daemon that cron(8) of Debian describes. It shares nothing with the library: it wakes every five
/// minutes, and gets the local time from the C library.
///
/// @param wildcard  whether the minute or the hour field starts with `*`.
inline std::vector<job_time> debian_cron(const char* zone, const std::function<bool(const std::tm&)>& matches,
                                         bool wildcard, job_time from, job_time to) {
  constexpr std::time_t step = 300;
  setenv("TZ", zone, 1);
  tzset();
  std::vector<job_time> firings;
  std::time_t handled = 0;  // the latest local time so far
  for (auto now = from; now < to; now += std::chrono::seconds(step)) {
    const std::time_t instant = std::chrono::system_clock::to_time_t(now);
    std::tm fields{};
    localtime_r(&instant, &fields);
    const std::time_t local = instant + fields.tm_gmtoff;
    if (now == from || std::abs(local - step - handled) >= std::time_t{3} * 3600) handled = local - step;
    bool due = wildcard && matches(fields);
    while (handled < local) {
      handled += step;
      gmtime_r(&handled, &fields);
      due = due || (!wildcard && matches(fields));
    }
    if (due) firings.push_back(now);
  }
  unsetenv("TZ");
  tzset();
  return firings;
}

}  // namespace zkr::testing

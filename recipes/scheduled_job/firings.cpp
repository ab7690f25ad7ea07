#include "recipes/scheduled_job/firings.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace zkr::recipes {

bool have_same_firings(const job_schedule& one, const job_schedule& other, job_time now) {
  using namespace std::chrono_literals;
  if (one.text() == other.text()) return true;
  if (one.approximate_period() || other.approximate_period()) return false;
  // Compare samples of the two schedules' firings. Each entry of `walks` is a minimum step between samples, and a number of
  // samples. The entries cover the minutes, the hours, the days and the months. The monthly samples also reveal different
  // time zone offsets.
  constexpr std::array<std::pair<std::chrono::milliseconds, int>, 4> walks{
      {{1ms, 60}, {1h, 25}, {24h, 62}, {28 * 24h, 14}}};
  for (const auto& [step, count] : walks) {
    auto after = now;
    for (int sample = 0; sample < count && after < now + 366 * 24h; ++sample) {
      const auto firing = one.next_after(after);
      if (firing != other.next_after(after)) return false;
      if (!firing) break;
      after = *firing + step - 1ms;
    }
  }
  return true;
}

std::chrono::milliseconds early_start_wait(const job_schedule& schedule, job_time now) {
  const auto previous = schedule.latest_at(now);
  const auto next = schedule.next_after(now);
  if (schedule.approximate_period() || !previous || !next) return {};
  // Only a call in about the last 1% of the period counts as early for the next firing. A call before that may be a late
  // call for the previous firing, such as a call that starts 59 s late in a job for every minute.
  const bool is_early = *next - now <= std::min(longest_job_wait, (now - *previous) / 100);
  return is_early ? *next - now : std::chrono::milliseconds();
}

bool is_other_firing(const job_schedule& schedule, job_time firing, job_time called) {
  if (const auto period = schedule.approximate_period()) return called - firing >= *period / 2;
  const auto meant = called + early_start_wait(schedule, called);
  return schedule.latest_at(firing) != firing || schedule.next_after(firing).value_or(job_time::max()) <= meant;
}

std::string_view zone_of_schedule(std::string_view text) {
  constexpr std::string_view prefix = "CRON_TZ=";
  return text.starts_with(prefix) ? text.substr(prefix.size(), text.find(' ') - prefix.size()) : std::string_view();
}

bool is_same_in_zone(const job_schedule& schedule, std::string_view zone, job_time now) {
  const std::string text = schedule.text();
  if (zone_of_schedule(text).empty() || zone_of_schedule(text) == zone) return true;
  const auto moved = job_schedule::cron(std::string_view(text).substr(text.find(' ')), zone);
  return moved && have_same_firings(schedule, *moved, now);
}

}  // namespace zkr::recipes

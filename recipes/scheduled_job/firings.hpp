#pragma once

#include <chrono>
#include <string_view>

#include "zkrecipes/recipes/job_schedule.hpp"

// Questions about the firings of schedules. PROTOCOL.md states the rules.
namespace zkr::recipes {

/// The longest time that start_due() waits for a firing, or for the rest of a retry delay.
inline constexpr std::chrono::milliseconds longest_job_wait = std::chrono::seconds(30);

/// Whether two schedules fire at the same instants, judged by samples from the year after `now`.
[[nodiscard]] bool have_same_firings(const job_schedule& one, const job_schedule& other, job_time now);

/// Returns the time until the next firing if a call at `now` counts as an early start of that firing. Otherwise returns 0.
[[nodiscard]] std::chrono::milliseconds early_start_wait(const job_schedule& schedule, job_time now);

/// Whether a call at the time `called` belongs to a later firing than `firing`. Also true if `schedule` has no such
/// `firing`. For job_schedule::once_per(), the result depends on the host's clock, which may be wrong. Use it there only for
/// a retry that an operator has requested.
[[nodiscard]] bool is_other_firing(const job_schedule& schedule, job_time firing, job_time called);

/// Returns the time zone in `text`, which comes from job_schedule::text(). Returns "" if the schedule is a period.
[[nodiscard]] std::string_view zone_of_schedule(std::string_view text);

/// Whether `schedule` would have the same firings in another zone. It is false if that zone cannot be loaded.
[[nodiscard]] bool is_same_in_zone(const job_schedule& schedule, std::string_view zone, job_time now);

}  // namespace zkr::recipes

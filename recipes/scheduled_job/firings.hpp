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

/// Returns the time until the next firing if a call at `now` has been started early for that firing, and otherwise zero.
[[nodiscard]] std::chrono::milliseconds early_start_wait(const job_schedule& schedule, job_time now);

/// Whether a call at the time `called` is meant for a later firing than `firing`, or `firing` is not in `schedule` at all.
/// With job_schedule::once_per(), use this function only for a retry that an operator has requested, because the host's clock
/// may be wrong.
[[nodiscard]] bool is_other_firing(const job_schedule& schedule, job_time firing, job_time called);

/// Returns the zone in a result of job_schedule::text(). It is empty for a period.
[[nodiscard]] std::string_view zone_of_schedule(std::string_view text);

/// Whether `schedule` would have the same firings in another zone. It is false if that zone cannot be loaded.
[[nodiscard]] bool is_same_in_zone(const job_schedule& schedule, std::string_view zone, job_time now);

}  // namespace zkr::recipes

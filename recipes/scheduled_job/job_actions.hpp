#pragma once

#include <optional>
#include <vector>

#include "recipes/scheduled_job/job_history.hpp"

// An operator's requests. They are entries of the history, and their order decides which of them are in effect.
namespace zkr::recipes {

/// Returns the entry of the pause that is in effect, or null.
[[nodiscard]] const job_record* current_pause(const std::vector<job_record>& records);
/// Whether a firing lies between a pause and its resume.
[[nodiscard]] bool was_paused_at(const std::vector<job_record>& records, job_time firing);
/// Returns the firing for which an operator has requested a retry, if that retry has not run yet.
[[nodiscard]] std::optional<job_time> pending_retry(const std::vector<job_record>& records);
/// Returns the last firing, if it has failed or was missed.
[[nodiscard]] std::optional<job_time> failed_firing(const job_history& history);

/// Adds a request to the history. `done` is called on a thread of the library or inside this call.
void request_action(const operations& client, const scheduled_job_options& options, job_action which,
                    handler<void> done, call_options wait);

}  // namespace zkr::recipes

#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/recipes/scheduled_job.hpp"

// The data of the znode `<path>-runs`. PROTOCOL.md describes the format, which zkr 0.1 reads and writes too.
namespace zkr::recipes {

/// The statuses of entries without a result of their own. They preserve the outcome when zkr 0.1 drops the other fields.
namespace job_status {
inline constexpr int unfinished = -1;
inline constexpr int missed = -2;
inline constexpr int registered = -3;
inline constexpr int timed_out = 124;  ///< As with timeout(1).
}  // namespace job_status

inline constexpr std::size_t job_records_kept = 100;
inline constexpr std::string_view job_history_suffix = "-runs";

struct job_history {
  std::vector<job_record> records = {};  ///< The newest first.
  /// For job_schedule::once_per(): when a host last found the job not due, if that was half a period or more after a run.
  std::optional<job_time> polled = {};

  friend bool operator==(const job_history&, const job_history&) = default;
};

/// Whether no more runs of the entry's firing, or of an earlier one, may start.
[[nodiscard]] bool closes_firing(const job_record& record) noexcept;
/// Whether the entry is a run that has not succeeded.
[[nodiscard]] bool is_unsuccessful_run(const job_record& record) noexcept;

/// Puts an entry in front, and drops the oldest entries except for the last one that closes a firing.
void add_record(job_history& history, job_record record);

[[nodiscard]] std::string job_history_path(const std::string& job);
/// @par Errors  data_inconsistency, for the znode `path`.
[[nodiscard]] result<job_history> parse_job_history(std::string_view text, const std::string& path = {});
[[nodiscard]] std::string job_history_text(const job_history& history);
/// As in "2027-03-01T03:00:00Z".
[[nodiscard]] std::string job_time_text(job_time time);

}  // namespace zkr::recipes

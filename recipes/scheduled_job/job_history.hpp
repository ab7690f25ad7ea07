#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/recipes/scheduled_job.hpp"

// The data of the znode `<path>-runs`. PROTOCOL.md describes the format, which zkr 0.1 reads and writes too.
namespace zkr::recipes {

/// The stored `status` of entries that have no exit status of their own. zkr 0.1 keeps this field but drops newer fields when
/// it rewrites the history, so the status alone must show the outcome.
namespace job_status {
inline constexpr int unfinished = -1;
inline constexpr int missed = -2;
inline constexpr int registered = -3;
inline constexpr int timed_out = 124;  ///< As with timeout(1).
}  // namespace job_status

/// Returns the field `status` of the stored entry, which is negative if the entry has no result.
[[nodiscard]] int stored_status(const job_record& record) noexcept;

inline constexpr std::size_t job_records_kept = 100;
/// Keeps a history of 100 entries far below the limit of a znode's size.
inline constexpr std::size_t longest_job_id = 1024;
inline constexpr std::string_view job_history_suffix = "-runs";

/// The firings from `first` to `last`, both included.
struct firing_range {
  job_time first = {};
  job_time last = {};

  friend bool operator==(const firing_range&, const firing_range&) = default;
};

struct job_history {
  std::vector<job_record> records = {};  ///< The newest first.
  /// For job_schedule::once_per(): the time of the last call that found the job not due. Calls within half a period after
  /// the last success are not recorded.
  std::optional<job_time> polled = {};
  /// The time of the newest entry whose writer found that its clock and the server's agree.
  std::optional<job_time> confirmed = {};
  /// How far the server's clock is ahead, if a host has found that it is wrong.
  std::optional<std::chrono::milliseconds> server_ahead = {};
  /// Ascending ranges that contain the firings of the successful runs that have been dropped from `records`.
  std::vector<firing_range> succeeded = {};

  friend bool operator==(const job_history&, const job_history&) = default;
};

/// Whether the entry closes its firing, which means that neither this firing nor an earlier one may run any more.
[[nodiscard]] bool closes_firing(const job_record& record) noexcept;
/// Whether the entry is a run that has not succeeded.
[[nodiscard]] bool is_unsuccessful_run(const job_record& record) noexcept;

/// Whether a run of the firing has succeeded, even if its entry is misdated or has been dropped.
[[nodiscard]] bool has_succeeded(const job_history& history, job_time firing);

/// Inserts an entry at the front, and drops the oldest entries beyond job_records_kept. The newest entry for which
/// closes_firing() is true is never dropped.
///
/// @param past  a time that has passed by all clocks that the caller knows.
void add_record(job_history& history, job_record record, job_time past = {});

[[nodiscard]] std::string job_history_path(const std::string& job);
/// @par Errors  data_inconsistency, for the znode `path`.
[[nodiscard]] result<job_history> parse_job_history(std::string_view text, const std::string& path = {});
[[nodiscard]] std::string job_history_text(const job_history& history);
/// As in "2027-03-01T03:00:00Z".
[[nodiscard]] std::string job_time_text(job_time time);

/// Marks the runs that have no result as interrupted. Call it only if none of them can still hold the lock.
void mark_interrupted(job_history& history);

}  // namespace zkr::recipes

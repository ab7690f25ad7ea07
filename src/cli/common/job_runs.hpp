#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/grant.hpp"

// What `zkr lock --once-per` remembers: the runs of a job, in a node beside its lock.
namespace zkr::cli {

struct job_run {
  std::string id;                 ///< Whose: --id.
  std::int64_t scheduled_ms = 0;  ///< When the schedule wanted it, as far as clocks tell: see next_run.
  std::int64_t started_ms = 0;
  std::int64_t took_ms = 0;
  int status = 0;  ///< The command's; only 0 counts as done.
};

/// The latest first.
using job_runs = std::vector<job_run>;

/// The path of the znode that stores the job history of a lock.
[[nodiscard]] std::string runs_path(const std::string& lock);

/// The latest that succeeded; nullptr: none has.
[[nodiscard]] const job_run* last_done(const job_runs& runs) noexcept;

/// Whether the run is due for which a machine came at `came_ms`, by its clock, and for when the schedule wanted it.
///
/// Machines come late or early, each by its own clock. A quarter of a period before the expected time the next run begins: who
/// comes later than three quarters would count for the one after.
[[nodiscard]] std::optional<std::int64_t> next_run(const job_runs& runs, std::int64_t came_ms, std::int64_t period_ms);

/// Parses the data of a history znode. Returns nothing if the text is not a job history.
[[nodiscard]] std::optional<job_runs> parse_runs(std::string_view text);

/// @param lock  path of the job's lock.
/// @par Errors  data_inconsistency: the node beside it holds something else.
[[nodiscard]] result<job_runs> read_runs(operations on, const std::string& lock, const call_options& wait);

/// Puts a run in front, while `held` is ours: nobody else writes then. Keeps the last hundred. Repeats what may be repeated.
/// @param acl  the ACL of the history znode, if it has to be created.
/// @par Errors  ownership_lost, and those of writes.
result<void> remember_run(operations on, const std::string& lock, const grant& held, const job_run& run,
                          const acl_list& acl, const call_options& wait);

[[nodiscard]] std::string runs_table(const job_runs& runs);
[[nodiscard]] nlohmann::ordered_json runs_json(const job_runs& runs);

/// This machine's clock.
[[nodiscard]] std::int64_t wall_clock_ms();

}  // namespace zkr::cli

#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/status/lock_status.hpp"
#include "zkrecipes/recipes/work_queue.hpp"

// The reader of work queues.
namespace zkr::cli {

/// A queue counts as stuck if it has ready tasks, and no worker has taken one for this long.
inline constexpr std::int64_t stuck_queue_ms = 600'000;

struct queue_status {
  result<work_queue_status> counts;
  std::optional<std::int64_t> oldest_ready_ms = {};  ///< When the oldest of the ready tasks was put.
  std::int64_t head_moved_ms = 0;                    ///< When a task was last taken, or a retry became ready.
  std::int64_t most_created = 0;                     ///< The highest sequence counter of its directories.
  // The following fields describe damage.
  std::vector<std::string> missing = {};  ///< The paths of missing directories.
  bool is_tail_behind = false;            ///< A task has an ID that a later put would use.
  std::size_t stranded = 0;               ///< Tasks that are stored, but are neither ready, running, delayed nor dead.
  std::size_t lacking = 0;                ///< Tasks that are ready, running, delayed or dead, but are not stored.

  [[nodiscard]] bool is_damaged() const;
  /// Returns how long tasks have been ready without a worker taking any.
  [[nodiscard]] std::int64_t stalled_ms(std::int64_t now_ms) const;
};

/// Whether `path`, whose children are `names`, is a work queue or a part of one.
[[nodiscard]] bool is_work_queue(client& with, const std::string& path, const std::vector<std::string>& names);

/// Reads the state of a work queue. It lists no directory, so its cost does not depend on the number of tasks.
[[nodiscard]] result<queue_status> read_queue_status(client& with, const std::string& path);
[[nodiscard]] recipe_findings judge_queue(const std::string& path, const queue_status& queue, std::int64_t now_ms);

/// Returns a holder for each claimed task, with its worker's ID and session, and a waiter for each idle worker.
[[nodiscard]] result<lock_status> read_queue_workers(client& with, const std::string& path);

}  // namespace zkr::cli

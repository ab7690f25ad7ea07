#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

#include "recipes/work_queue/layout.hpp"

namespace zkr::recipes::tasks {

/// Remembers how a worker's attempts have ended, and decides which retries it leaves to other workers. PROTOCOL.md has the
/// rules. It does no I/O, and only the client's inner strand uses it.
class failure_record {
 public:
  /// The activity of other workers, as this worker has seen it in its read of the queue's head and tail.
  struct sighting {
    bool others_hold_claims = false;
    std::int64_t tasks_gone = 0;  ///< How many tasks were ever finished or discarded.
  };

  explicit failure_record(std::int32_t max_attempts) : max_attempts_(max_attempts) {}

  void note_finish();
  /// @param task `task.attempts` includes the attempt that has failed.
  void note_failure(const task_ref& task, time_point now);

  [[nodiscard]] bool has_failed_latest() const noexcept { return failures_ > 0; }
  /// Returns true if this worker should not take a retry while other workers may want it.
  [[nodiscard]] bool is_for_others(const task_ref& retry) const;
  /// Whether the worker may take a retry despite is_for_others(), to find out whether it has recovered.
  [[nodiscard]] bool may_probe(const task_ref& retry, time_point now) const;
  /// Call this after each read of the head. Returns true if this worker should keep waiting for other workers to take a
  /// retry for which is_for_others() is true.
  /// @param only_tries Whether one of the pending calls is a try_take().
  [[nodiscard]] bool waits_for_others(const head& seen, const sighting& others, bool only_tries, time_point now);
  /// Restarts the wait for other workers, because they may not have been able to reach the servers.
  void restart_wait() { quiet_since_.reset(); }

 private:
  const std::int32_t max_attempts_;
  std::int64_t failures_ = 0;  // The failed attempts since this worker last finished a task.
  bool has_finished_ = false;
  time_point failed_at_ = time_point::min();
  std::set<std::int64_t> next_is_last_;  // The tasks whose second-to-last attempt has failed here.

  std::optional<time_point> quiet_since_;  // No other worker has been seen active since then.
  std::optional<time_point> none_since_;   // Since when is_for_others() has been false for all retries in the head.
  std::int64_t tasks_gone_ = 0;
};

}  // namespace zkr::recipes::tasks

#pragma once

#include <vector>

#include "recipes/work_queue/head_claims.hpp"

namespace zkr::recipes::tasks {

/// Joins the waiting list of workers, notices when that waiting list has stalled, and accepts the assignments of the worker's entry.
class waiting_worker : public head_claims {
 protected:
  using head_claims::head_claims;

  void join_idle();
  /// Returns to waiting, after this worker has acted in place of a stalled first waiter and has found no task.
  void resume_waiting();
  /// Looks for tasks that another worker has assigned to this worker. Call it when this worker's waiting-list entry is gone.
  void collect();

 private:
  [[nodiscard]] duration stall_timeout() const override;
  void on_stall_timeout() override;
  void on_predecessor_written() override;
  void on_probed(const std::optional<queue_ends>& ends);

  void list_assignments();
  void on_collected(std::vector<claim_name> own);
  void accept(const std::vector<claim_name>& own);

  bool expects_tasks_ = false;  // The queue was not empty when this worker last looked.
};

}  // namespace zkr::recipes::tasks

#pragma once

#include <deque>
#include <stop_token>
#include <vector>

#include "recipes/work_queue/assignments.hpp"

namespace zkr::recipes::tasks {

/// The assignments that a worker has made, and that it has yet to check. Only the client's inner strand uses them.
struct open_assignments {
  struct of_entry {
    std::vector<claim_name> tasks;
    time_point made;
  };
  std::deque<of_entry> all;  ///< The oldest first.
  bool has_machine = false;
};

/// Starts a machine that *recalls* assignments: it returns their tasks to the head if their workers have not accepted them
/// after about a second. It ends with `stop`, with the session, or when `open` is empty.
void start_recall(const std::shared_ptr<const queue_setup>& setup, std::string worker_path, std::int64_t session_id,
                  std::shared_ptr<open_assignments> open, std::stop_token stop);

}  // namespace zkr::recipes::tasks

#pragma once

#include <stop_token>

#include "recipes/work_queue/task_machine.hpp"

namespace zkr::recipes::tasks {

/// Starts a worker's sweeper, which ends with `stop` or with the session. While `worker_path` is the oldest worker's znode, the
/// sweeper takes the claims of dead workers back, and makes delayed tasks ready when they are due.
void start_sweeper(const std::shared_ptr<const queue_setup>& setup, std::string worker_path, std::int64_t session_id,
                   std::shared_ptr<leader_clock> clock, std::stop_token stop);
/// Does once what a sweeper has to do now, even if `worker_path` is not the oldest worker's znode. `done` runs on the client's
/// inner strand.
void sweep_once(const std::shared_ptr<const queue_setup>& setup, std::string worker_path, std::int64_t session_id,
                std::shared_ptr<leader_clock> clock, handler<void> done, std::stop_token stop);

}  // namespace zkr::recipes::tasks

#pragma once

#include <atomic>
#include <mutex>
#include <set>

#include "recipes/work_queue/queue_service.hpp"

namespace zkr::recipes::tasks {

/// A claim that exists on the server.
struct claim_record {
  claim_name name;
  std::string data;
  std::string worker_path;
  std::int64_t session_id = 0;
  std::int64_t fencing_token = 0;
  leader_clock clock;
  /// The names of the worker's claims that have a machine. Only the client's inner strand uses it.
  std::shared_ptr<std::set<std::string>> attended = nullptr;
};

/// Connects a claimed_task to its machine.
struct claim_link {
  explicit claim_link(claim_record of) : claim(std::move(of)) {}

  const claim_record claim;
  std::weak_ptr<driver> receiver;  // set before the grant is given
  unique_function<void()> answer;  // the machine sets it, and its listener completes a finish() with it
  std::mutex mutex;
  std::optional<failure> verdict;  // guarded by mutex; the arguments of the first fail()
  std::atomic<bool> was_finish_called = false;
  std::atomic<bool> is_unseen = false;  // the application may never have received the task; see may_be_discarded()
};

/// Starts the machine that holds a claim. When the last such machine of `call` has its grant or has ended, the call is
/// completed, or submitted again if it has no task. The caller counts the claim in queue_call::granting.
/// @param open The result of keep_open() from before the claim was sent.
void start_claim(const std::shared_ptr<queue_call>& call, claim_record claim, std::shared_ptr<void> open);

}  // namespace zkr::recipes::tasks

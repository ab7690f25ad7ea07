#pragma once

#include <atomic>
#include <mutex>
#include <set>

#include "recipes/work_queue/failure_record.hpp"
#include "recipes/work_queue/queue_service.hpp"

namespace zkr::recipes::tasks {

/// What a worker shares with the machines of its claims. Only the client's inner strand uses it.
struct worker_state {
  explicit worker_state(std::int32_t max_attempts) : failures(max_attempts) {}

  std::set<std::string> attended;  ///< The names of the claims that a claim_holder_machine currently holds.
  /// How many claims in `attended` are being given up. The server may already have deleted their znodes.
  std::size_t giving_up = 0;
  failure_record failures;
};

/// A claim that exists on the server.
struct claim_record {
  claim_name name;
  std::string data;
  std::string worker_path;
  std::int64_t session_id = 0;
  std::int64_t fencing_token = 0;
  leader_clock clock;
  std::shared_ptr<worker_state> worker = nullptr;
};

/// Whether a claimed task has reached the application. The stage becomes `received` just before the handler of take() runs.
/// If the client begins to close before that, the stage becomes `withdrawn`, and the task is put back into the queue.
enum class handover : std::uint8_t { pending, received, withdrawn };

/// Connects a claimed_task to its machine.
struct claim_link {
  explicit claim_link(claim_record of) : claim(std::move(of)) {}

  const claim_record claim;
  std::weak_ptr<driver> receiver;  // set before the application gets the task
  unique_function<void()> answer;  // completes a finish(); the machine sets it, and the listener calls it
  std::mutex mutex;
  std::optional<failure> verdict;  // guarded by mutex; the arguments of the first fail()
  std::atomic<bool> was_finish_called = false;
  std::atomic<bool> is_unseen = false;  // the application may never have received the task; see may_be_discarded()
  std::atomic<handover> stage = handover::pending;

  /// Returns true if the stage was `pending`.
  bool end_handover(handover how) {
    auto expected = handover::pending;
    return stage.compare_exchange_strong(expected, how);
  }
  [[nodiscard]] bool is_with_application() const { return stage == handover::received && !is_unseen; }
};

/// Starts the machine that holds one claim for the take() call `call`. The call completes when each of its claims has got a
/// lease or has ended. If all claims have ended, the call is submitted again. The caller must first count the claim in
/// queue_call::granting.
/// @param open Delays the client's close(). Get it from keep_open() before sending the claim.
void start_claim(const std::shared_ptr<queue_call>& call, claim_record claim, std::shared_ptr<void> open);

/// Finishes a task. `done` runs on a thread of the library, or inside this call.
void begin_finish(const operations& client, const grant& held, claim_link& link, transaction writes, handler<void> done,
                  const call_options& wait);

}  // namespace zkr::recipes::tasks

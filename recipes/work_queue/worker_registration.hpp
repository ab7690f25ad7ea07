#pragma once

#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "recipes/work_queue/claim.hpp"
#include "recipes/work_queue/recall_machine.hpp"
#include "recipes/work_queue/sweeper_machine.hpp"
#include "recipes/work_queue/waiting_list_machine.hpp"

// A worker is one machine that takes one step at a time. Each of its jobs is a class that derives from the previous one, and
// has a state table in PROTOCOL.md: worker_registration, claim_delivery, head_claims, waiting_worker and worker_machine.
namespace zkr::recipes::tasks {

/// Owns the worker's znode, and gives up the waiting-list entries, assignments and claims that the worker does not use.
class worker_registration : public waiting_list_machine {
 protected:
  using waiting_list_machine::waiting_list_machine;

  void begin_step(std::string_view state);
  /// Starts one of two steps if needed, and otherwise returns false. After suspect_strays(), the step deletes the worker's
  /// unused znodes. If a take() is pending and the worker has no znode in `workers`, the step creates that znode.
  [[nodiscard]] bool prepare();
  void repair_queue(const std::string& missing);
  /// Ends a step whose create was rejected.
  void on_rejected(const error& why);
  /// Reads the version of the worker's znode again after a failed version check, and ends the current step.
  void read_own_version();
  void note_room() { rejections_ = 0; }

  virtual void forget_worker();
  virtual void leave_waiting_list();
  void suspect_strays();
  /// Returns this worker's claims and assignments in a listing of `taken`.
  [[nodiscard]] std::vector<claim_name> own_names(settled<child_list> taken) const;
  /// Returns a task to the queue, and counts no attempt.
  void give_up(const claim_name& unused);
  /// Records the failure of a claim that no claim_holder_machine holds, and retries if the write is rejected.
  void end_attempt(const failed_claim& one);

  /// Does the sweeper's work once. `done` runs on the client's inner strand.
  void sweep(handler<void> done);
  /// Returns the tasks of these assignments to the head, unless their workers accept them soon.
  void follow(const std::vector<assignment>& made);

  void forget_session() override;
  void on_reconnected() override;
  void on_cancel() override;
  void on_end() override;

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] const std::string& worker_path() const { return worker_path_; }
  [[nodiscard]] std::int32_t worker_version() const { return worker_version_; }

  const std::shared_ptr<worker_state> shared_ = std::make_shared<worker_state>(options().max_attempts);
  std::uint64_t entry_serial_ = 0;
  /// Keeps the worker's machine running, and delays the client's close(), until the current step ends.
  struct {
    std::shared_ptr<queue_service> service;
    std::shared_ptr<void> open;
  } kept_;

 private:
  void register_worker();
  void watch_worker(const std::string& own);
  void clear_strays();
  void withdraw(const std::string& entry);

  std::string key_;
  std::string worker_path_;
  std::int32_t worker_version_ = 0;
  std::stop_source helpers_;  // Stops the sweeper and recall machines, which need the worker's znode.
  const std::shared_ptr<sweeper_memory> memory_ = std::make_shared<sweeper_memory>();
  std::shared_ptr<open_assignments> followed_;
  std::set<std::string> withdrawing_;  // The entries whose deletion is in flight.
  std::int64_t rejections_ = 0;        // Consecutive rejections by a quota.
  bool worker_is_gone_ = false;
  bool may_have_strays_ = false;
};

}  // namespace zkr::recipes::tasks

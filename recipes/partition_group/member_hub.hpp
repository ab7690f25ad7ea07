#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <set>
#include <vector>

#include "recipes/partition_group/member_machine.hpp"

namespace zkr::recipes::partitions {

/// Connects one member's machine to the application: turns claims into grants, and runs the callbacks.
class member_hub final : public driver::listener,
                         public member_events,
                         public std::enable_shared_from_this<member_hub> {
 public:
  /// The callbacks run on the executor of `for_handlers`.
  member_hub(operations client, partition_group_options options, partition_handlers handlers,
             const operations& for_handlers);

  /// Returns a subscription whose destruction stops the callbacks.
  [[nodiscard]] subscription callbacks() const { return gate_.handle(); }
  // These handlers run on the client's inner strand, or inside the call.
  /// If `outlasts_session` is true, and another member has our ID, join() also waits for that member's session to expire.
  void join(handler<void> done, call_options wait, bool outlasts_session);
  void leave(leave_request how, handler<void> done);
  /// Calls `done` when the member has left, for whatever reason. Call await_end() at most once.
  void await_end(handler<void> done);
  /// Leaves without waiting.
  void stop() noexcept;
  [[nodiscard]] bool has_failed() const noexcept { return failed_.load(); }

 private:
  class lease_listener;

  void on_begin(const std::weak_ptr<driver>& runs) override;
  void on_emit(const emit_action& what) override;
  void on_wait_ended(const error& why) override;
  void on_finish() override;

  void on_joined() override;
  [[nodiscard]] duration further_id_wait() const override;
  void on_withdrawing() override;
  void on_plan(const member_plan& plan) override;
  void on_claimed(std::vector<std::shared_ptr<claim>> claims, std::int64_t session, std::string guard) override;
  void on_claim_over(const std::shared_ptr<claim>& one) override;
  void on_checkpoint_lost(const error& why) override;

  void leave_if_refused(const error& why);
  void look_at_acls(const call_options& wait);
  void start(bool shuts_others_out);
  void answer_leaving(std::vector<handler<void>> waiting);
  void hand_out(const std::shared_ptr<const grant>& lease, const std::shared_ptr<claim>& one);
  void report_standby(int number, bool is_standby);

  const operations client_;
  const partition_group_options options_;
  const bool has_on_revoked_;
  const operations for_handlers_;
  const report_gate gate_;
  partition_handlers* const handlers_;  // used only inside the callbacks that `gate_` runs
  std::stop_source planning_;
  std::atomic<bool> failed_ = false;

  // Used on the client's inner strand:
  handler<void> joining_;
  bool outlasts_session_ = false;
  result<void> verdict_;
  std::set<int> standby_;

  std::mutex mutex_;
  // Guarded by mutex_:
  std::weak_ptr<driver> driver_;
  bool joined_ = false;
  bool stopped_ = false;
  std::optional<result<void>> ended_;
  std::optional<duration> first_grace_;  ///< The grace period of the first call of leave().
  std::vector<handler<void>> leaving_;
  handler<void> on_end_;
};

}  // namespace zkr::recipes::partitions

#pragma once

#include <array>
#include <optional>
#include <string>

#include "recipes/work_queue/claim_delivery.hpp"

namespace zkr::recipes::tasks {

/// Reads the queue's head and tail, and claims tasks from the head. A worker in the waiting list also assigns tasks to other
/// waiters.
class head_claims : public claim_delivery {
 protected:
  using claim_delivery::claim_delivery;

  /// If the waiting list has at least this many workers, a worker joins it instead of racing for tasks.
  static constexpr std::size_t crowd = 6;

  struct queue_ends {
    head first;
    std::int32_t version = 0;  ///< The head's version.
    std::int64_t end = 0;

    [[nodiscard]] bool has_ready_task() const { return !first.retries.empty() || first.next < end; }
  };

  /// Starts a step that claims tasks if some are ready.
  /// @param watch Only the first idle worker sets watches, and only after it has found nothing.
  void look(bool watch);
  [[nodiscard]] bool all_calls_wait() const;
  [[nodiscard]] bool watches_ends() const { return watches_[0] && watches_[1]; }
  [[nodiscard]] bool defers_retries() const { return defers_retries_; }
  [[nodiscard]] bool is_sweeping() const { return *is_sweeping_; }
  [[nodiscard]] bool should_join_waiting_list() const { return saw_nothing_ || conflicts_ > 0 || is_crowded_; }
  /// Makes the next claim read the head first.
  void forget_head() { known_.reset(); }

  void forget_worker() override;
  void leave_waiting_list() override;
  void forget_session() override;
  void on_reconnected() override;

  queue_ends seen_;              ///< As last read.
  std::size_t taken_count_ = 0;  ///< The number of children of `taken`, as last seen.
  bool saw_nothing_ = false;     ///< No task was ready, and no watch has fired since.
  bool is_crowded_ = false;
  /// The previous worker has signalled, by writing its own entry, that this worker is now first in the waiting list. This
  /// worker has not listed the waiting list since.
  bool was_promoted_ = false;

 private:
  void check_waiting_list();
  [[nodiscard]] bool can_claim_without_look() const;
  void read_end(std::size_t which, bool watch, const on_answer<read_node>& then);
  void on_ends(settled<node> tail_node);
  void warn_of_counter(const std::string& directory, const stat_t& stat);
  void take_from(queue_ends ends, bool defers);
  void choose(queue_ends& ends, bool defers);
  void on_nothing_ready(bool defers);
  void claim(queue_ends advanced);
  [[nodiscard]] bool serve_waiters(transaction& writes) const;
  void on_claim_failed(const error& why, bool served_waiters);

  std::uint64_t read_on_ = 0;  // The connection on which the head and the tail were read.
  result<node> head_ = error(errc::no_node);
  std::string notes_;  // The data of `workers`; see add_notes().
  // The head as this worker's latest claim wrote it, and the tail as read before that claim.
  std::optional<queue_ends> known_;
  std::array<bool, 2> watches_ = {};  // Whether the head and the tail have a watch.
  int conflicts_ = 0;
  // Whether the sweeper's steps are running on behalf of a try_take().
  const std::shared_ptr<bool> is_sweeping_ = std::make_shared<bool>(false);
  bool has_competitor_ = false;  // Another client has written the head after this worker's latest claim.
  bool serves_alone_ = false;    // This worker assigns no tasks until it leaves the waiting list.
  bool defers_retries_ = false;  // This worker is leaving retries to others, and a timer will read the head again.
  bool has_warned_of_counter_ = false;
};

}  // namespace zkr::recipes::tasks
